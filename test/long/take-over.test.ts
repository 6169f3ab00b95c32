// Each released version is killed in the middle of its work, and the current version finishes that work.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import {
  latestRelease,
  type ReleasedCommit,
  releasedBinary,
  releasedCommits,
  useVersion,
} from "#test/lab/support/released.ts";

for (const commit of releasedCommits)
  labSuite(`a host of the release ${commit}`, () => takeOverTests(commit));

function takeOverTests(commit: ReleasedCommit): void {
  let lab: Lab;
  let cluster: LabCluster;
  const old = (line: string): Promise<string> =>
    lab.run("n1", [releasedBinary(commit, "microceph"), ...line.split(" ")], minutes(3));
  const soon = <T>(look: () => Promise<T>) => expect.poll(look, { timeout: 120_000, interval: 50 });
  const gateway = async (): Promise<string[]> =>
    (await cluster.journal("n1"))
      .filter(({ kind, reason }) => kind === "ceph.daemon" && !/mgr|mds/.test(reason))
      .map(({ state }) => state);

  beforeAll(async () => {
    await run("sh", [join(checkout, "scripts/lab/tree.sh"), "16"], { deadlineMs: 400_000 });
    useVersion(commit);
    lab = await Lab.up("take-over", { nodes: 1, ceph: "16" });
    cluster = new LabCluster(lab);
    // b3edead answers before it has found Ceph's programs, and refuses to bootstrap until then.
    await lab.waitFor("the bootstrap", () => old("cluster bootstrap"), minutes(3));
    await old("disk add loop,1G,3");
  });
  afterAll(async () => {
    await lab?.down();
    useVersion("current");
  });

  it("has its open decision and its jobs finished by this one, each once", async () => {
    const jobs = async () => (await lab.get("n1", "/1.0/jobs")) as { kind: string; state: string }[];
    const running = async () => (await jobs()).filter(({ state }) => state === "running");
    await lab.api("n1", "PUT", "/1.0/services/rgw", {});
    await soon(gateway).toEqual(["open"]);
    await lab.api("n1", "POST", "/1.0/disks", { path: ["loop,1G,1"] });
    await soon(async () => JSON.stringify(await running())).toMatch(/registering|formatting/);
    // Without the monitor neither comes to its end.
    const monitor = cluster.daemons("n1").get("mon.n1") ?? expect.unreachable("no monitor runs");
    process.kill(monitor, "SIGSTOP");
    expect([await gateway(), (await running()).length]).toEqual([["open"], 2]);

    await lab.kill("n1", "daemon");
    process.kill(monitor, "SIGCONT");
    useVersion("current");
    await lab.start("n1");
    await soon(running).toEqual([]);
    expect((await jobs()).filter(({ state }) => state !== "success")).toEqual([]);
    expect(await gateway()).toEqual(["done"]);
    expect(await cluster.cephJson("n1", "osd", "stat")).toMatchObject({ num_osds: 4, num_up_osds: 4 });
  });

  if (commit !== latestRelease) return;
  it("still answers the released CLI", async () => {
    for (const [line, printed] of [
      ["status", "rgw"],
      ["mesh status", "n1"],
      ["disk add loop,1G,1", "Success"],
      ["disk list", "n1"],
      ["pool create data", "data"],
      ["pool set-rf --size 2 data", "data"],
      ["s3 user add alice", "alice"],
      ["cluster failure-domain show", "osd"],
      ["disable rgw", ""],
    ] as const) {
      expect(await old(line), line).toContain(printed);
    }
  });
}
