// OSDs on disks that are slow, that stall, and that make them crash.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { ConfiguredDisk } from "#api/contract/disks.ts";
import { isRootless } from "#scripts/lab/machine.ts";
import type { CephQuery } from "#test/lab/support/ceph-connection.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { makeHealthy } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { canSlowDisks, SlowDisk } from "#test/support/slow-disk.ts";

labSuite("OSDs on failing disks", () => {
  let lab: Lab;
  let cluster: LabCluster;
  /** The first of the two OSDs of each host. */
  const first = new Map<string, ConfiguredDisk>();
  const osdOn = (node: string): number => first.get(node)?.osd ?? -1;

  const disks = async (): Promise<ConfiguredDisk[]> =>
    (await lab.get("n1", "/1.0/disks")) as ConfiguredDisk[];
  const shown = async (osd: number): Promise<ConfiguredDisk | undefined> =>
    (await disks()).find((disk) => disk.osd === osd);
  const queryOnce: CephQuery = (...args) => cluster.cephJson("n1", ...args);
  const mapped = async (osd: number, query = queryOnce): Promise<{ up: number; in: number } | undefined> => {
    type Dump = { osds: { osd: number; up: number; in: number }[] };
    return (await query<Dump>("osd", "dump")).osds.find((one) => one.osd === osd);
  };
  const untilUp = (osd: number, up: 0 | 1): Promise<unknown> =>
    cluster.waitForCeph(
      "n1",
      `osd.${osd} to be ${up ? "up" : "down"}`,
      async (query) => (await mapped(osd, query))?.up === up,
      { ...minutes(1.5), everyMs: 1000 },
    );

  /** Repeats a failure whenever the OSD is up, until its node stops it. */
  const failUntilStopped = (osd: number, fail: () => Promise<void>): Promise<ConfiguredDisk> =>
    lab.waitFor(
      `osd.${osd} to stay down`,
      async (note) => {
        const disk = await shown(osd);
        note(disk);
        if (disk?.state === "stopped") return disk;
        if (disk?.state === "running" && (await mapped(osd))?.up === 1) await fail();
        return undefined;
      },
      { ...minutes(3), everyMs: 5000 },
    );

  beforeAll(async () => {
    lab = await Lab.up("failing", { nodes: 3 });
    cluster = new LabCluster(lab);
    const devices = !isRootless();
    await makeHealthy(cluster, async (node) => (devices ? lab.disk(node, "1G", 2) : ["loop,1G,2"]));
    for (const disk of (await disks()).reverse()) first.set(disk.location, disk);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it.concurrent("waits for an OSD that needs more than a minute to start, and shows the progress", async () => {
    const osd = osdOn("n1");
    await cluster.run("n1", "disk", "stop", String(osd));
    const starting = cluster.cli("n1", "disk", "start", String(osd));
    const pid = await lab.waitFor("its process", () => pidOf(lab, "n1", `osd.${osd}`), {
      ...minutes(1),
      everyMs: 10,
    });
    process.kill(pid, "SIGSTOP");
    try {
      await lab.waitFor(
        "the job to report a minute of waiting",
        async (note) => {
          const jobs = JSON.stringify(await lab.get("n1", "/1.0/jobs"));
          note(jobs);
          return /is opening its store[^"]*1 minute so far/.test(jobs);
        },
        { ...minutes(1.5), everyMs: 2000 },
      );
    } finally {
      process.kill(pid, "SIGCONT");
    }
    expect(await starting).toMatchObject({ exitCode: 0 });
    expect(await pidOf(lab, "n1", `osd.${osd}`)).toBe(pid);
  });

  it.concurrent("stops an OSD that keeps crashing, so that Ceph copies its data elsewhere", async () => {
    const osd = osdOn("n2");
    const crash = async (): Promise<void> =>
      void process.kill(await pidOf(lab, "n2", `osd.${osd}`), "SIGABRT");
    const { reason } = await failUntilStopped(osd, crash);
    expect(reason).toContain(`so it was stopped; replace its disk (microceph disk replace ${osd} PATH)`);
    expect((await cluster.cli("n3", "doctor")).stdout).toContain("crashed or stalled 4 times");
    await lab.kill("n2", "daemon");
    await lab.start("n2");
    await cluster.waitForCeph(
      "n1",
      "all placement groups to be clean without it",
      async (query, note) => {
        type Status = { pgmap: { pgs_by_state: { state_name: string }[] } };
        const states = (await query<Status>("status")).pgmap.pgs_by_state;
        note(states);
        return (
          (await mapped(osd, query))?.in === 0 &&
          states.every((one) => one.state_name.startsWith("active+clean"))
        );
      },
      { ...minutes(2), everyMs: 1000 },
    );
    expect(await mapped(osd)).toMatchObject({ up: 0, in: 0 });
    expect(await cluster.object("n1", "data", "before")).toBe("written when all was well");
  });

  it("keeps a crashing OSD running while another host is in maintenance", async () => {
    const osd = osdOn("n1");
    // The lab marks an OSD out between two crashes. It would then hold no replica, and could be stopped.
    await cluster.ceph("n1", "osd", "add-noout", String(osd));
    // A new cluster refuses the maintenance until it has a standby metadata server.
    const enter = (): Promise<string> => cluster.run("n1", "cluster", "maintenance", "enter", "n3");
    await lab.waitFor("the maintenance to begin", enter, { ...minutes(1), everyMs: 2000 });
    const { reason } = await lab.waitFor(
      `osd.${osd} to count as failing`,
      async () => {
        const disk = await shown(osd);
        if (/crashed or stalled/.test(disk?.reason ?? "")) return disk;
        if (disk?.state === "running" && (await mapped(osd))?.up === 1)
          process.kill(await pidOf(lab, "n1", `osd.${osd}`), "SIGABRT");
        return undefined;
      },
      { ...minutes(3), everyMs: 5000 },
    );
    expect(reason).toContain("restarted anyway");
    await untilUp(osd, 1);
    await cluster.run("n1", "cluster", "maintenance", "exit", "n3");
    await failUntilStopped(osd, async () => undefined);
    await cluster.run("n1", "disk", "start", String(osd));
    await cluster.ceph("n1", "osd", "rm-noout", String(osd));
  });

  it.skipIf(!canSlowDisks)(
    "stops an OSD whose disk keeps stalling, although its process never exits",
    async () => {
      const osd = osdOn("n3");
      await cluster.ceph("n1", "config", "set", `osd.${osd}`, "osd_op_thread_timeout", "2");
      await cluster.rados("n1", [
        "-p",
        "data",
        "bench",
        "3",
        "write",
        "-b",
        "65536",
        "--max-objects",
        "64",
        "--no-cleanup",
      ]);
      const disk = new SlowDisk(first.get("n3")?.path ?? "");
      try {
        await failUntilStopped(osd, async () => {
          await cluster.ceph("n3", "daemon", `osd.${osd}`, "cache", "drop");
          disk.stall(await pidOf(lab, "n3", `osd.${osd}`));
          await cluster.ceph("n1", "osd", "deep-scrub", "all");
          await untilUp(osd, 0).finally(() => disk.release());
        });
      } finally {
        disk.remove();
      }
      expect(await shown(osd)).toMatchObject({ reason: expect.stringContaining("crashed or stalled") });
    },
  );

  it("starts a failing OSD again when data is unavailable without it", async () => {
    // The failing OSD on n3 is stopped too. If it started first, the data would be available without the one on n2.
    const others = (await disks()).filter(({ osd, location }) => osd !== osdOn("n2") && location !== "n1");
    for (const { osd } of others) await cluster.run("n1", "disk", "stop", String(osd));
    await untilUp(osdOn("n2"), 1);
    expect(await cluster.object("n1", "data", "before")).toBe("written when all was well");
    // What an operator stopped stays stopped.
    for (const { osd } of others)
      expect(await shown(osd)).toMatchObject({ reason: "stopped by an operator" });
  });
});
