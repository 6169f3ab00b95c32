// Data disks that stop answering while a client writes. Ceph has its default timers.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { configWithDefaultTimers } from "#test/lab/support/default-timers.ts";
import { makeHealthy } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

interface MappedOsd {
  readonly osd: number;
  readonly up: number;
  readonly up_from: number;
}

rootSuite("a disk that hangs", "block devices", () => {
  const directory = mkdtempDisposableSync(join(tmpdir(), "hung-disk-"));
  let lab: Lab;
  let cluster: LabCluster;
  /** The data disk of each host. The OSD of n3 has its DB on `dbDisk`. */
  const dataDisks = new Map<string, string>();
  let dbDisk = "";
  let attempts = 0;
  const acknowledged: string[] = [];

  const diskOf = (host: string): string => dataDisks.get(host) ?? "";
  const osdOf = async (host: string): Promise<number> =>
    Number(await cluster.ceph("n1", "osd", "ls-tree", host));
  const osdMap = async (): Promise<MappedOsd[]> =>
    (await cluster.cephJson<{ osds: MappedOsd[] }>("n1", "osd", "dump")).osds;
  const downOsds = async (): Promise<number[]> => (await osdMap()).flatMap(({ osd, up }) => (up ? [] : osd));
  const starts = async (): Promise<number[][]> => (await osdMap()).map(({ up, up_from }) => [up, up_from]);
  /** A busy machine can add the incident EVENT_LOOP_SLOW, which has nothing to do with the disks. */
  const incidents = async (): Promise<readonly Incident[]> =>
    ((await lab.cephStatus("n1")).incidents ?? []).filter(({ code }) => code !== "EVENT_LOOP_SLOW");

  /** Writes a few objects, and returns whether Ceph has acknowledged all of them within ten seconds. */
  async function write(): Promise<boolean> {
    const names = [1, 2, 3].map(() => `object${++attempts}`);
    const script = 'for name; do yes "$name" | head -c 200000 | rados -p data put "$name" - || exit 1; done';
    const command = ["timeout", "10", "sh", "-c", script, "sh", ...names];
    const { exitCode } = await lab.exec("n1", command, minutes(1));
    if (exitCode === 0) acknowledged.push(...names);
    return exitCode === 0;
  }

  async function writesResume(): Promise<void> {
    const start = performance.now();
    await lab.waitFor("a write to be acknowledged", write, minutes(2));
    process.stderr.write(`Writes resumed after ${Math.round((performance.now() - start) / 1000)} s.\n`);
  }

  /** Keeps writing until the only incidents are those of these hung disks, and each has the given text. */
  function reported(disks: readonly string[], automatic: RegExp, host?: string): Promise<boolean> {
    const check = async (note: (seen: unknown) => void): Promise<boolean> => {
      await write();
      const names = ({ title }: Incident, disk: string): boolean => title.includes(`${basename(disk)} in `);
      // A disk that hung in an earlier test is reported as slow for a day.
      const found = (await incidents()).filter(
        (one) => one.code !== "DISK_DELAYED" || disks.some((disk) => names(one, disk)),
      );
      note(found);
      const isNamed = (disk: string): boolean =>
        found.some((one) => one.code === "DISK_HUNG" && names(one, disk));
      const judged = found.filter(({ nodes }) => host === undefined || nodes.includes(host));
      return (
        found.length === disks.length &&
        disks.every(isNamed) &&
        judged.every((incident) => automatic.test(incident.automatic ?? ""))
      );
    };
    return lab.waitFor(`one incident for each of ${disks.join(", ")}`, check, minutes(1.5));
  }

  function survives(expected: RegExp): Promise<boolean> {
    const check = async (note: (seen: unknown) => void): Promise<boolean> => {
      const { headroom } = await lab.cephStatus("n1");
      note(headroom);
      return expected.test(headroom?.survives.text ?? "");
    };
    return lab.waitFor(`status to say that the cluster survives ${expected}`, check, minutes(1));
  }

  async function recovered(): Promise<void> {
    for (const [host, disk] of dataDisks) await lab.fault(host, disk, "none");
    await lab.fault("n3", dbDisk, "none");
    await cluster.waitForCeph(
      "n1",
      "all placement groups to be clean, and no disk to be reported as hung",
      async (query, note) => {
        const { pg_stats } = await query<{ pg_stats: { state: string }[] }>("pg", "dump", "pgs_brief");
        const states = [...new Set(pg_stats.map(({ state }) => state))];
        const codes = (await incidents()).map(({ code }) => code);
        note({ states, codes });
        return (
          states.join() === "active+clean" && codes.every((code) => /^DISK_DELAYED$|SLOW_PING/.test(code))
        );
      },
      { ...minutes(3), everyMs: 1000 },
    );
  }

  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    const status = await cluster.cli("n1", "status");
    process.stderr.write(`${status.stdout}\n${await cluster.ceph("n1", "health", "detail")}\n`);
    await recovered();
  }, 240_000);

  afterAll(async () => {
    await lab?.down();
    delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
    directory.remove();
  });

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(directory.path);
    lab = await Lab.up("hung-disk", { nodes: 3, faultyDisks: true });
    cluster = new LabCluster(lab);
    await makeHealthy(cluster, async (host) => {
      const [data = "", db = ""] = await lab.disk(host, "2G", host === "n3" ? 2 : 1);
      dataDisks.set(host, data);
      if (host !== "n3") return [data];
      dbDisk = db;
      return [data, "--db-device", db];
    });
    expect(await write()).toBe(true);
  }, 600_000);

  it("is named, and its OSD is taken down so that writes continue", async () => {
    await lab.fault("n2", diskOf("n2"), "hang");
    await writesResume();
    expect(await downOsds()).toEqual([await osdOf("n2")]);
    await reported([diskOf("n2")], /was taken down/);
    await survives(/^no failure of osd/);
  }, 300_000);

  it("does not block a microcephd that starts meanwhile", async () => {
    const before = await starts();
    await lab.kill("n2", "daemon");
    await lab.start("n2");
    await lab.waitFor(
      "the new microcephd to report the hung disk",
      async (note) => {
        const list = await cluster.run("n2", "disk", "list", "--json");
        note(list);
        return list.includes(`${basename(diskOf("n2"))} does not answer`);
      },
      minutes(1),
    );
    await reported([diskOf("n2")], /was taken down/);
    expect(await starts()).toEqual(before);
  }, 300_000);

  it("keeps a second OSD up until the first one has returned", async () => {
    await lab.fault("n3", diskOf("n3"), "hang");
    await reported([diskOf("n2"), diskOf("n3")], /is not taken down/, "n3");
    expect(await downOsds()).toEqual([await osdOf("n2")]);
    process.stderr.write(`${JSON.stringify(await incidents())}\n`);
    await lab.fault("n2", diskOf("n2"), "none");
    await writesResume();
    expect(await downOsds()).toEqual([await osdOf("n3")]);
    await recovered();
  }, 600_000);

  it("is taken down although the manager and microcephd have restarted since it began to hang", async () => {
    // A microcephd that starts reads the placement groups within seconds. Both writes block for ten seconds.
    await lab.kill("n2", "daemon");
    await lab.start("n2");
    await lab.fault("n2", diskOf("n2"), "hang");
    expect([await write(), await write()]).toEqual([false, false]);
    await lab.kill("n2", "daemon");
    await cluster.ceph("n1", "mgr", "fail");
    await lab.start("n2");
    await writesResume();
    await reported([diskOf("n2")], /was taken down/);
    await recovered();
  }, 600_000);

  it("is named if it holds only a DB", async () => {
    await lab.fault("n3", dbDisk, "hang");
    await writesResume();
    await reported([dbDisk], /was taken down/);
    await recovered();
  }, 600_000);

  it("takes no OSD down if two disks hang at once", async () => {
    const takeDowns = (): number => lab.logs(1000).split("so the OSD is taken down").length;
    const before = takeDowns();
    await Promise.all([lab.fault("n2", diskOf("n2"), "hang"), lab.fault("n3", dbDisk, "hang")]);
    // Ceph itself may mark one of the OSDs down, if the stuck threads of that OSD stop its heartbeats.
    await reported([diskOf("n2"), dbDisk], /is not taken down|was taken down/);
    await lab.waitFor(
      "a member to refuse to take its OSD down",
      async () => (await incidents()).some(({ automatic }) => automatic?.includes("is not taken down")),
      minutes(1),
    );
    expect(takeDowns()).toBe(before);
    await survives(/^no failure: some I\/O is blocked/);
    await recovered();
  }, 600_000);

  it("is left alone if it only pauses or is slow", async () => {
    const before = await starts();
    for (const [fault, seconds] of [
      ["hang", 20],
      ["slow-flushes 500 2000 100", 20],
    ] as const) {
      await lab.fault("n2", diskOf("n2"), fault);
      for (const end = performance.now() + seconds * 1000; performance.now() < end;) {
        await write();
        expect((await incidents()).map(({ code }) => code)).not.toContain("DISK_HUNG");
      }
    }
    await recovered();
    expect(await starts()).toEqual(before);
  }, 300_000);

  it("loses no acknowledged write", async () => {
    const script = 'for name; do rados -p data get "$name" - | head -n 2 | tail -n 1; done';
    const read = await lab.run("n1", ["sh", "-c", script, "sh", ...acknowledged], minutes(3));
    expect(read.trim().split("\n")).toEqual(acknowledged);
  }, 300_000);
});
