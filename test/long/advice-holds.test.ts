// Data that does not fit: the rebuild after a dead disk, a cluster that has filled up, and a new host's small disk.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { DiskReport } from "#features/storage/disks/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { textOf } from "#test/lab/support/incidents.ts";
import { labSuite, rootTest } from "#test/lab/support/lab-suite.ts";
import { followAdvice, type } from "#test/lab/support/owner/follow-advice.ts";
import { OwnerCluster } from "#test/lab/support/owner/owner-cluster.ts";
import { pidOf } from "#test/lab/support/supervised.ts";
import { type OsdFill, usageOf } from "#test/lab/support/used-cluster.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";

interface OsdDump {
  readonly osds: readonly { readonly osd: number; readonly in: number; readonly state: readonly string[] }[];
}

const ignored = ["RECENT_CRASH"];
const mib = 2 ** 20;
const trio = ["n1", "n2", "n3"];

let owner: OwnerCluster;

const ceph = (...args: string[]): Promise<string> => owner.cluster.ceph("n1", ...args);
const markOutAfter = (seconds: number): Promise<string> =>
  ceph("tell", "mon.*", "config", "set", "mon_osd_down_out_interval", String(seconds));
const usage = (): Promise<OsdFill[]> => owner.cluster.waitForCeph("n1", "the usage", usageOf, minutes(1));
const waitForOsd = (osd: number, wanted: "in" | "out" | "in noout"): Promise<boolean> =>
  owner.cluster.waitForCeph(
    "n1",
    `osd.${osd} to be ${wanted}`,
    async (query, note) => {
      const entry = (await query<OsdDump>("osd", "dump")).osds.find((one) => one.osd === osd);
      note(entry);
      return `${entry?.in ? "in" : "out"}${entry?.state.includes("noout") ? " noout" : ""}` === wanted;
    },
    { ...minutes(1.5), everyMs: 250 },
  );
const breakDisk = async (): Promise<number> => {
  const { osd, path } = await owner.diskOn("n2");
  const pid = await pidOf(owner.lab, "n2", `osd.${osd}`);
  process.kill(pid, "SIGSTOP");
  await owner.lab.run("n2", ["blkdiscard", "--force", path]);
  process.kill(pid, "SIGKILL");
  return osd;
};
const space = async (): Promise<{ pool: string; writableBytes: number }> => {
  const { pool, writableBytes } = (await owner.lab.cephStatus("n1")).headroom?.space ?? {};
  return { pool: pool ?? "", writableBytes: writableBytes ?? 0 };
};
const bench = (pool: string, bytes: number): string[] =>
  `-p ${pool} bench 90 write -b 1M -t 4 --max-objects ${Math.floor(bytes / mib)} --no-cleanup`.split(" ");
/** Writes half of what `status` calls writable, and deletes it again. */
const useWritableSpace = async (): Promise<void> => {
  const { pool, writableBytes } = await space();
  expect(writableBytes).toBeGreaterThan(200 * mib);
  const output = await owner.cluster.rados("n1", bench(pool, 0.5 * writableBytes));
  expect(output).toMatch(new RegExp(`Total writes made: +${Math.floor((0.5 * writableBytes) / mib)}\\n`));
  await owner.cluster.rados("n1", ["-p", pool, "cleanup"]);
};

labSuite("data that does not fit", () => {
  beforeAll(async () => {
    const disks = { n1: [1536], n2: [768, 768], n3: [1600] };
    owner = await OwnerCluster.up("holds", { disks, fill: 0.57, backupDisk: null, ignored });
  }, 600_000);
  afterAll(() => owner?.down());
  stopAfterFailure();

  rootTest(
    "keeps a dead disk in, so that writes continue until it is replaced",
    "block devices",
    async () => {
      const { lab, cluster, incidents } = owner;
      await markOutAfter(30);
      const osd = await breakDisk();
      await waitForOsd(osd, "in noout");
      // A hold ends for a moment while the groups peer, and a timer of one second would use that moment.
      await incidents.only(
        "n3",
        "DISK_FAILED",
        "2 of 3 copies",
        "would become",
        "does not restore",
        `disk replace ${osd}`,
      );
      await waitForOsd(osd, "in noout");
      await markOutAfter(1);
      await useWritableSpace();
      await waitForOsd(osd, "in noout");
      await markOutAfter(600);

      // Another leader ends the hold when a further copy is missing, and leaves the owner's flag alone.
      const leader = await cluster.holder("n1");
      await lab.kill(leader.name, "daemon");
      await cluster.holder(leader.name === "n1" ? "n2" : "n1", ({ name }) => name !== leader.name);
      await lab.start(leader.name);
      await cluster.formed(trio);
      const other = (await owner.diskOn("n3")).osd;
      await ceph("osd", "add-noout", `osd.${other}`);
      await cluster.run("n3", "disk", "stop", String(other));
      await waitForOsd(osd, "in");
      await cluster.run("n3", "disk", "start", String(other));
      await waitForOsd(osd, "in noout");
      await waitForOsd(other, "in noout");

      const steps = await followAdvice(owner, { disk: "768M" });
      expect(steps.map(({ command }) => command).sort()).toEqual([
        `ceph osd unset-group noout osd.${other}`,
        expect.stringContaining(`microceph disk replace ${osd} `),
      ]);
    },
  );

  it("marks an OSD in again if Ceph's timer was faster than the leader", async () => {
    const { osd } = await owner.diskOn("n2");
    // A rebuild of so little data would end before a leader is elected.
    await ceph("osd", "set", "norecover");
    await ceph("osd", "set", "nobackfill");
    await markOutAfter(1);
    const pid = await pidOf(owner.lab, "n2", `osd.${osd}`);
    for (const name of trio) await owner.lab.kill(name, "daemon");
    process.kill(pid, "SIGSTOP");
    await waitForOsd(osd, "out");
    for (const name of trio) await owner.lab.start(name);
    await waitForOsd(osd, "in noout");
    process.kill(pid, "SIGCONT");
    await markOutAfter(600);
    await waitForOsd(osd, "in");
    await followAdvice(owner);
  }, 600_000);

  it("leaves a flag that the owner adds to a held OSD", async () => {
    const { osd } = await owner.diskOn("n2");
    await owner.cluster.run("n2", "disk", "stop", String(osd));
    await waitForOsd(osd, "in noout");
    await ceph("osd", "add-noout", `osd.${osd}`);
    await owner.cluster.run("n2", "disk", "start", String(osd));
    const command = `ceph osd unset-group noout osd.${osd}`;
    await owner.incidents.only("n1", "FLAGS_SET", "When you no longer need");
    expect(await followAdvice(owner)).toMatchObject([{ command }]);
  }, 600_000);

  it("leads back to health after the owner's `osd out` has filled a disk completely", async () => {
    await markOutAfter(600);
    const osd = await breakDisk();
    await waitForOsd(osd, "in noout");
    await ceph("osd", "out", String(osd));
    await owner.lab.waitFor(
      "the neighbour to abort",
      async (note) => {
        const texts = (await owner.incidents.list("n1")).map(textOf);
        note(texts);
        return texts.some((text) => text.includes("completely full"));
      },
      minutes(2.5),
    );
    await followAdvice(owner, { disk: "768M" });
  }, 600_000);

  // Advice: DISK_KEPT_EMPTY
  it("keeps a new host's disk empty until its copy fits", async () => {
    const { lab, cluster, incidents } = owner;
    await lab.add("n4");
    await cluster.formed([...trio, "n4"]);
    await cluster.run("n4", "waitready", "--timeout", "180");
    const lost = (await owner.diskOn("n3")).osd;
    await markOutAfter(1);
    await lab.kill("n3", "all");
    await waitForOsd(lost, "out");
    await cluster.waitForCeph(
      "n1",
      "all groups to be active on two hosts",
      async (query) =>
        (await query<{ pg_stats: { state: string }[] }>("pg", "ls")).pg_stats.every(({ state }) =>
          /^active(?!.*(recover|backfill))/.test(state),
        ),
      { ...minutes(2), everyMs: 1000 },
    );
    const [path = ""] = await lab.disk("n4", "512M");
    const report: DiskReport = JSON.parse(await cluster.run("n4", "disk", "add", path, "--format", "json"));
    expect(report.warnings).toEqual([
      expect.stringMatching(/too small .* \d{3} % full.*store nothing until/),
    ]);
    const { action } = await incidents.listed("n1", "DISK_KEPT_EMPTY");
    await useWritableSpace();
    const { osd } = await owner.diskOn("n4");
    const fill = async (): Promise<number | undefined> => (await usage()).find(({ id }) => id === osd)?.ratio;
    expect(await fill()).toBeLessThan(0.15);

    const [second = ""] = await lab.disk("n4", "1G");
    await type(owner, action.command?.replace("PATH", second) ?? "false");
    await expect.poll(fill, { timeout: 120_000, interval: 1000 }).toBeGreaterThan(0.2);
    await cluster.run("n1", "cluster", "remove", "n3", "--dead");
    await markOutAfter(600);
    await followAdvice(owner);
  });
});

labSuite("a cluster that has filled up", () => {
  beforeAll(async () => {
    const disks = { n1: [1536], n2: [768, 768], n3: [1600] };
    owner = await OwnerCluster.up("filled", { disks, fill: 0.36, backupDisk: null, ignored });
  }, 600_000);
  afterAll(() => owner?.down());

  rootTest("offers the replacement when the rebuild has filled a disk", "block devices", async () => {
    // Recovery overshoots the ratios, and an OSD of this size aborts unless the whole rebuild fits on it.
    await ceph("osd", "set-nearfull-ratio", "0.6");
    await ceph("osd", "set-backfillfull-ratio", "0.61");
    await ceph("osd", "set-full-ratio", "0.62");
    await markOutAfter(600);
    const osd = await breakDisk();
    await waitForOsd(osd, "in noout");
    await ceph("osd", "out", String(osd));
    await waitForOsd(osd, "out");
    const all = await owner.lab.waitFor(
      "a full disk, and the replacement on offer",
      async (note) => {
        const incidents = await owner.incidents.list("n1");
        note(incidents.map(textOf));
        const isOffered = incidents[0]?.action.command?.startsWith(`microceph disk replace ${osd} `);
        return isOffered && incidents.some(({ code }) => code === "OSD_FULL") && incidents;
      },
      minutes(2),
    );
    expect(all.map(textOf).join()).not.toContain("only copy");
    const steps = await followAdvice(owner, { disk: "768M" });
    expect(steps.map(({ code }) => code)).toEqual(["DISK_FAILED"]);
  });
});
