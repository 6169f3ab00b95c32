// A cluster with an SMB share at its virtual IP, on disks that are slow or lose power. Ceph has its default timers.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "../../src/api/contract/services.ts";
import { type LabCluster, minutes } from "../lab/support/cluster.ts";
import { configWithDefaultTimers } from "../lab/support/default-timers.ts";
import { healthyTrio, trio } from "../lab/support/healthy-trio.ts";
import type { Lab } from "../lab/support/lab.ts";
import { rootSuite } from "../lab/support/lab-suite.ts";
import { addUser, SmbClient } from "../lab/support/smb-client.ts";
import { watchWhile } from "../lab/support/watch-lease.ts";

const client = "n4";
const contentOf = (name: string): string => `${name}\n`.repeat(1000);

rootSuite("a share on bad disks", "block devices", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "bad-disks-"));
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;
  let attempts = 0;
  const acknowledged: string[] = [];

  /** Writes a new file, and returns whether the gateway has acknowledged it. */
  async function writeFile(): Promise<boolean> {
    const name = `file${++attempts}`;
    const put = ["timeout", "20", ...smb.command("alice", "work"), "-c", `put - ${name}`];
    const { exitCode } = await lab.exec(client, put, { ...minutes(1), input: contentOf(name) });
    if (exitCode === 0) acknowledged.push(name);
    return exitCode === 0;
  }

  async function roles(): Promise<object> {
    const { nodes } = (await lab.get("n1", "/1.0/services/smb")) as PlacedReport;
    const { osds } = await cluster.cephJson<{ osds: { up: number; up_from: number }[] }>("n1", "osd", "dump");
    const { holder, epoch } = (await lab.mesh("n1")).lease;
    return {
      ...{ holder, epoch, gateways: nodes.map(({ node }) => node) },
      osds: osds.map(({ up, up_from }) => [up, up_from]),
      monitors: await cluster.monitors("n1"),
    };
  }

  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    directory.remove();
  });

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(directory.path);
    ({ lab, cluster } = await healthyTrio("bad-disks", { devices: true, faultyDisks: true }));
    await lab.add(client, { bare: true });
    const { ip } = await lab.node(client);
    const vip = ip.replace(/\.\d+$/, ".100");
    smb = new SmbClient(lab, client, vip);
    await addUser(lab, "n2", "alice");
    await cluster.run("n3", "share", "create", "work", "--client", ip, "--vip", `${vip}/24`);
    await lab.waitFor("the share to accept a file", writeFile, minutes(2));
    await cluster.settled("n1");
  }, 600_000);

  it("moves no role while the system disks are slow", async () => {
    const before = await roles();
    for (const host of trio) await lab.fault(host, "system", "slow-flushes 100 1500 30");
    const { watched } = await watchWhile(lab, trio, async () => {
      for (const end = performance.now() + 60_000; performance.now() < end; )
        expect(await writeFile()).toBe(true);
    }).finally(() => Promise.all(trio.map((host) => lab.fault(host, "system", "none"))));
    expect([...watched.presence.keys()].filter((seen) => seen.endsWith("failed"))).toEqual([]);
    expect(await roles()).toEqual(before);
  });

  it("keeps every acknowledged file when all hosts lose power", async () => {
    const enough = acknowledged.length + 20;
    let hasPower = true;
    const writers = [1, 2, 3].map(async () => {
      while (hasPower) await writeFile();
    });
    await expect.poll(() => acknowledged.length, { timeout: 120_000 }).toBeGreaterThan(enough);
    await lab.cutPower(...trio);
    hasPower = false;
    await Promise.all([...writers, ...trio.map((host) => lab.start(host))]);
    await lab.waitFor("the share to accept a file again", writeFile, minutes(4));
    const gets = acknowledged.map((name) => `get ${name} -`).join(";");
    const read = await lab.run(client, [...smb.command("alice", "work"), "--stderr", "-c", gets], minutes(2));
    const lost = acknowledged.filter((name) => !read.includes(contentOf(name)));
    expect(lost).toEqual([]);
    process.stderr.write(`All ${acknowledged.length} acknowledged files are intact.\n`);
  }, 600_000);
});
