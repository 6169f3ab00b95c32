// A cluster in which nothing happens, with Ceph's default timers and the real policy delays.
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import { minutes } from "#test/lab/support/cluster.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import {
  managerTick,
  type RestingCluster,
  restingCluster,
  restMeter,
} from "#test/lab/support/resting-cluster.ts";

rootSuite("a cluster at rest", "block devices", () => {
  const stack = new AsyncDisposableStack();
  let resting: RestingCluster;
  let manager = "";
  let other = "";

  const read = (node: string, log: string): Promise<string> =>
    resting.lab.run(node, ["cat", `/var/lib/microceph/logs/ceph.${log}.log`]);
  const healthChecks = async (): Promise<string> => await resting.cluster.ceph(other, "health", "detail");

  function tickBecomes(seconds: number, wait = minutes(5)): Promise<boolean> {
    const check = async (note: (seen: unknown) => void): Promise<boolean> => {
      const tick = await managerTick(resting.lab, manager);
      note(tick);
      return tick === seconds;
    };
    return resting.lab.waitFor(`a tick of ${seconds} s`, check, { ...wait, everyMs: 2000 });
  }

  /** Stalls all data disks while a client writes. */
  async function stall(ms: number): Promise<void> {
    const { lab, disks, smb } = resting;
    await Promise.all(disks.map(({ node, path }) => lab.fault(node, path, "hang")));
    const written = smb.write("alice", "photos", `after-${ms}`, "written");
    await delay(ms);
    await Promise.all(disks.map(({ node, path }) => lab.fault(node, path, "none")));
    await written;
  }

  beforeAll(async () => {
    resting = await restingCluster("rest", stack);
    manager = (await resting.cluster.cephJson<{ active_name: string }>("n1", "mgr", "stat")).active_name;
    other = manager === "n1" ? "n2" : "n1";
  }, 600_000);

  afterAll(async () => {
    await stack.disposeAsync();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
  });

  it("lengthens the manager's tick, unless the owner has set it", async () => {
    await tickBecomes(10);
    await resting.cluster.ceph(other, "config", "set", "mgr", "mgr_tick_period", "3");
    await tickBecomes(3, minutes(0.5));
    await resting.cluster.ceph(other, "config", "rm", "mgr", "mgr_tick_period");
    await tickBecomes(10);
  }, 700_000);

  it("sends no request to a data disk for more than a minute", async () => {
    const meters = resting.disks.map(({ data }) => restMeter(data));
    const check = async (note: (seen: unknown) => void): Promise<boolean> => {
      const rests = meters.map((rest) => rest());
      note(rests);
      return Math.min(...rests) > 75;
    };
    await resting.lab.waitFor("all data disks to rest", check, { ...minutes(4), everyMs: 1000 });
  }, 700_000);

  it("raises no warning for a spin-up, and shows a snapshot that Ceph has taken as a previous version", async () => {
    const { lab, cluster, smb } = resting;
    await stall(14_000);
    await smb.write("alice", "photos", "note", "second");
    await cluster.ceph(
      other,
      "fs",
      "subvolume",
      "snapshot",
      "create",
      "shares",
      "photos",
      "by-hand",
      "microceph-shares",
    );
    const isShown = async (): Promise<boolean> =>
      (await smb.previousVersions("alice", "photos", "note")).includes("second");
    await lab.waitFor("the previous version", isShown, { ...minutes(1.5), everyMs: 5000 });
    await tickBecomes(10);
    expect(await healthChecks()).not.toMatch(/SLOW_OP_ALERT|STALLED_READ/);
  }, 700_000);

  it("restores the tick when microcephd is lost on the manager's host", async () => {
    await resting.lab.kill(manager, "daemon");
    await tickBecomes(2, minutes(0.5));
    await resting.lab.start(manager);
  }, 120_000);

  it("grants a permit only after a new report of the manager, and then restores the tick", async () => {
    await tickBecomes(10);
    await resting.cluster.run(other, "cluster", "maintenance", "enter", other);
    const audit = (await read(manager, "audit")).split("\n");
    const timeOf = (command: string): string => audit.findLast((line) => line.includes(command)) ?? "";
    const [requested, checked] = [
      audit.find((line) => line.includes('["summary"]')) ?? "~",
      timeOf("osd ok-to-stop"),
    ];
    const reports = (await read(manager, "cluster")).split("\n").filter((line) => line.includes(" pgmap v"));
    expect(reports.filter((line) => line > requested && line < checked)).not.toEqual([]);
    await tickBecomes(2, minutes(0.5));
    await resting.cluster.run(other, "cluster", "maintenance", "exit", other);
  }, 700_000);

  it("names a disk that is slow in use", async () => {
    const { lab, smb } = resting;
    await smb.write("alice", "photos", "note", "third");
    // The disks count as working again after this time.
    await delay(10_000);
    await stall(9_000);
    const isNamed = async (): Promise<boolean> =>
      ((await lab.cephStatus(other)).incidents ?? []).some(({ code }) => code === "DISK_DELAYED");
    await lab.waitFor("DISK_DELAYED", isNamed, minutes(1));
  }, 700_000);
});
