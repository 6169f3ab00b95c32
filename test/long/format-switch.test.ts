// A cluster of the latest release is upgraded, switches its format, and then meets that release again.
// The tests run in order.
import { isDeepStrictEqual } from "node:util";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { FormatStatus } from "#api/contract/mesh-status.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { type ReleasedCommit, latestRelease as released, useVersion } from "#test/lab/support/released.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { oldestFormat as former, newestFormat } from "#version/formats.ts";

const trio = ["n1", "n2", "n3"];

labSuite(`the switch of format in a cluster of the release ${released}`, () => {
  let lab: Lab;
  let cluster: LabCluster;

  const soon = <T>(look: () => Promise<T>) => expect.poll(look, { timeout: 120_000, interval: 500 });
  const run = (node: string, line: string): Promise<string> => cluster.run(node, ...line.split(" "));
  const sh = (node: string, script: string): Promise<string> =>
    lab.run(node, ["env", "MICROCEPH_PASSPHRASE=a long passphrase", "sh", "-ec", script], minutes(2));
  const format = async (node: string): Promise<FormatStatus | undefined> =>
    (await lab.mesh(node)).cluster?.format;
  const quorum = async (node: string): Promise<string> => (await lab.mesh(node)).lease.quorum;
  const incidents = async (): Promise<readonly Incident[]> => (await lab.cephStatus("n1")).incidents ?? [];
  const waitsFor = (reason: string): object => ({
    inForce: former,
    next: former + 1,
    obstacles: [expect.stringContaining(reason)],
  });
  async function restart(node: string, version: ReleasedCommit | "current"): Promise<void> {
    await lab.kill(node, "daemon");
    useVersion(version);
    await lab.start(node).finally(() => useVersion("current"));
  }

  beforeAll(async () => {
    useVersion(released);
    lab = await Lab.up("format", { nodes: 3 }).finally(() => useVersion("current"));
    cluster = new LabCluster(lab);
    await cluster.formed(trio);
    await cluster.seated("n1", 3);
    await cluster.settled("n1");
    await lab.kill("n3", "all");
    await sh("n3", `cd ${nodeStateDir}; tar --sparse -cf before-upgrade.tar state.db* etcd`);
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(lab.logs(25));
  });
  afterAll(() => lab?.down());

  it("does not switch while one member runs the release", async () => {
    await restart("n3", "current");
    await restart("n1", "current");
    await cluster.formed(trio);
    await soon(() => format("n1")).toEqual(waitsFor("must first be upgraded on n2"));
  });

  it("shows the same incidents on every member, whichever version has the faulty disk", async () => {
    // Only the busy member itself reports EVENT_LOOP_SLOW.
    const seenBy = async (node: string): Promise<Pick<Incident, "id" | "code">[]> =>
      ((await lab.cephStatus(node)).incidents ?? [])
        .filter(({ code }) => code !== "EVENT_LOOP_SLOW")
        .map(({ id, code, severity, title, nodes, planned, symptoms, absorbs, action }) => ({
          ...{ id, code, severity, title, nodes, planned, symptoms, absorbs },
          command: action.command,
        }));
    const agreeOn = (id: string, code: string): Promise<unknown> =>
      lab.waitFor(
        `all members to report the same incidents, among them ${id} ${code}`,
        async (note) => {
          const [first, ...others] = await Promise.all(trio.map(seenBy));
          note([first, ...others]);
          const isListed = first?.some((one) => one.id === id && one.code === code);
          return isListed === true && others.every((other) => isDeepStrictEqual(other, first));
        },
        minutes(2),
      );

    await agreeOn("disks", "NO_DISKS");
    for (const node of ["n1", "n2"]) await run(node, "disk add loop,1G,1");
    await cluster.ceph("n1", "osd", "set", "noout");
    await agreeOn("flags", "FLAGS_SET");
    for (const { osd, path, location: node } of (await lab.cephStatus("n1")).disks) {
      await sh(node, `mv ${path} ${path}.away`);
      process.kill(await pidOf(lab, node, `osd.${osd}`), "SIGKILL");
      await agreeOn(`osd:${osd}`, "DISK_MISSING");
      await sh(node, `mv ${path}.away ${path}`);
      await run(node, `disk stop ${osd}`);
      await agreeOn(`osd:${osd}`, "OSD_STOPPED");
      await run(node, `disk start ${osd}`);
    }
    await cluster.ceph("n1", "osd", "unset", "noout");
  });

  it("does not switch while the hold is set, so that a member can be downgraded", async () => {
    await run("n2", `mesh setting set format ${former}`);
    await restart("n2", "current");
    await cluster.formed(trio);
    await soon(() => format("n1")).toEqual(waitsFor("microceph mesh setting reset format"));
    await soon(() => run("n1", "explain format")).toContain("the setting format delays the switch");
    expect(await run("n1", "mesh status")).toMatch(
      new RegExp(`^Format +${former}; the switch to format ${former + 1} is waiting`, "m"),
    );
    await restart("n2", released);
    await cluster.formed(trio);
    await run("n1", "mesh setting reset format");
    await soon(() => format("n1")).toEqual(waitsFor("must first be upgraded on n2"));
  });

  it("switches after the last upgrade, and cannot go back", async () => {
    await restart("n2", "current");
    for (const node of trio)
      await soon(() => format(node)).toEqual({ inForce: newestFormat, next: null, obstacles: [] });
    const refused = await cluster.cli("n1", "mesh", "setting", "set", "format", String(former));
    expect(refused.stderr).toContain(`cannot return to format ${former}`);
  });

  it("makes the release refuse the state of a member, and leaves that state intact", async () => {
    await expect(restart("n2", released)).rejects.toThrow("STATE_TOO_NEW");
    expect(await sh("n2", `ls ${nodeStateDir}`)).not.toContain("corrupt");
    await lab.start("n2");
    await cluster.formed(trio);
  });

  it("does not admit a fresh node of the release, which cannot restore the cluster's backup either", async () => {
    useVersion(released);
    await lab.add("n4").finally(() => useVersion("current"));
    await soon(async () => (await lab.mesh("n1")).pending).toMatchObject([
      { name: "n4", obstacle: expect.stringContaining("version is too old") },
    ]);
    await cluster.holder("n1");
    const backup = await sh("n1", "microceph cluster backup /run/backup >&2; base64 /run/backup");
    await lab.run("n4", ["sh", "-c", "base64 -d >/run/backup"], { input: backup });
    await expect(sh("n4", "microceph cluster restore /run/backup")).rejects.toThrow(
      `supports only formats up to ${former}`,
    );
    expect((await lab.mesh("n4")).self.state).toBe("fresh");
    await lab.kill("n4", "all");
  });

  it("gives the release no vote and no say when it returns with its earlier state", async () => {
    await lab.kill("n3", "all");
    await sh("n3", `cd ${nodeStateDir}; rm -r state.db* etcd; tar -xf before-upgrade.tar`);
    await restart("n3", released);
    await run("n3", "mesh setting set grace.service 77");
    await soon(incidents).toContainEqual(
      expect.objectContaining({
        code: "MEMBER_OUTDATED",
        action: { text: expect.stringContaining("Upgrade MicroCeph Mesh on n3 by hand"), command: null },
      }),
    );
    expect(JSON.stringify(await incidents())).not.toMatch(/HOST_DOWN|DAEMON_DOWN|--dead/);

    // With an etcd tunnel, n1 and n3 would be a majority.
    await lab.kill("n2", "daemon");
    await soon(async () => (await incidents()).map(({ code }) => code)).toContain("QUORUM_LOST");
    expect([await quorum("n1"), await quorum("n3")]).toEqual(["lost", "lost"]);
    expect(await run("n1", "mesh setting list")).not.toContain("grace.service");
    expect((await cluster.journal("n3")).map(({ kind }) => kind)).not.toContain("cluster.format");
    await lab.start("n2");
    await cluster.holder("n1");
  });

  it("takes that member back, with its vote, once it is upgraded", async () => {
    await restart("n3", "current");
    await cluster.formed(trio);
    await soon(() => format("n3")).toMatchObject({ inForce: newestFormat });
    await soon(async () => JSON.stringify(await incidents())).not.toContain("MEMBER_OUTDATED");
    await soon(async () =>
      (await lab.cephStatus("n3")).conditions.map(({ code }) => code),
    ).not.toContainEqual(expect.stringMatching(/^VOTER_/));
    await cluster.seated("n3", 3);
    await cluster.settled("n1");
    await lab.kill("n2", "daemon");
    await cluster.holder("n3", ({ name }) => name !== "n2");
  });
});
