// Disks are removed and replaced on a cluster that is in use, while clients write. Ceph keeps its default ratios.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import type { DiskPlan } from "#features/storage/disks/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { UsedCluster, usageOf } from "#test/lab/support/used-cluster.ts";
import { refusal, whileWriting } from "#test/lab/support/used-operations.ts";

/** osd.1 to osd.3 are on n1, osd.4 and osd.5 on n2, and osd.6 and osd.7 on n3. */
const disks = {
  n1: [
    { mib: 512, deviceClass: "hdd" },
    { mib: 512, deviceClass: "hdd" },
    { mib: 512, deviceClass: "ssd" },
  ],
  n2: [
    { mib: 768, deviceClass: "hdd" },
    { mib: 768, deviceClass: "ssd" },
  ],
  n3: [
    { mib: 1024, deviceClass: "hdd" },
    { mib: 640, deviceClass: "ssd" },
  ],
} as const;

/** Young groups move by recovery, which `norebalance` alone does not stop. */
const frozen = ["norebalance", "nobackfill", "norecover"];

labSuite("the disks of a used cluster", () => {
  let used: UsedCluster;

  const weightOf = async (osd: number): Promise<number | undefined> => {
    const [tree] = await used.commands({ prefix: "osd tree" });
    return (tree as { nodes: { id: number; crush_weight?: number }[] }).nodes.find(({ id }) => id === osd)
      ?.crush_weight;
  };
  const planOf = async (osd: number): Promise<DiskPlan> =>
    JSON.parse(
      (await used.cluster.cli("n2", "disk", "remove", String(osd), "--dry-run", "--format", "json")).stdout,
    );

  beforeAll(async () => {
    used = await UsedCluster.up("used-disks", { disks, fill: 0.48 });
  }, 600_000);
  afterAll(() => used?.down());

  it("refuses a removal that would fill the host's other OSD, and changes nothing", async () => {
    const expected = /osd\.5 on n2 would be (8[5-9]|9\d|1\d\d) % full, which is [\d.]+ MiB above.*OSD_NEEDED/;
    expect(await refusal(used, "disk remove osd.4 --dry-run")).toMatch(expected);
    expect(await refusal(used, "disk remove osd.4")).toMatch(expected);
    expect(await weightOf(4)).toBeGreaterThan(0);
    expect(
      await used.cluster.run("n2", "disk", "remove", "4", "--bypass-safety-checks", "--dry-run"),
    ).toMatch(/Warning: osd\.5 on n2/);
  });

  it("refuses to remove a host's last SSD under an SSD rule", async () => {
    expect(await refusal(used, "disk remove osd.3")).toMatch(
      /pool fast keeps 3 replicas .* 3 ssd OSDs.*OSD_NEEDED/,
    );
  });

  it("pauses a drain when new data would fill an OSD, and finishes it when a disk is added", async () => {
    const { lab, cluster } = used;
    expect((await planOf(1)).refused).toBeNull();
    await used.commands(...frozen.map((key) => ({ prefix: "osd set", key })));
    const { id } = ((await lab.api("n2", "DELETE", "/1.0/disks/1", {})).body as { metadata: Job }).metadata;
    const jobReports = (pattern: RegExp, wait = minutes(1)): Promise<boolean> =>
      cluster.waitForCeph(
        "n1",
        `the job to report ${pattern}`,
        async (query, note) => {
          const job = JSON.stringify(await lab.get("n2", `/1.0/jobs/${id}`));
          const { pgmap } = await query<{ pgmap: unknown }>("status");
          note({ job, pgmap, usage: await usageOf(query) });
          return pattern.test(job);
        },
        { ...wait, everyMs: 1000 },
      );
    await jobReports(/ceph osd unset norebalance/);
    expect(await weightOf(1)).toBe(0);
    const { conditions } = (await lab.get("n3", "/1.0/status")) as StatusReport;
    expect(conditions.map(({ code }) => code).filter((code) => code.startsWith("OSD_"))).toEqual([
      "OSD_DRAINING",
    ]);

    // The cluster stays far from full, but n1 can no longer hold everything on two disks.
    await used.write("data", 190 * 2 ** 20);
    await jobReports(/paused: osd\.[23] on n1 would be \d+ % full.*Add a disk to n1/);
    expect(await weightOf(1)).toBeGreaterThan(0);
    expect((await lab.cephStatus("n3")).conditions.map(({ code }) => code)).toContain("OSD_DRAIN_PAUSED");

    await whileWriting(used, async () => {
      await used.commands(...frozen.map((key) => ({ prefix: "osd unset", key })));
      await cluster.run("n1", "disk", "add", ...(await lab.disk("n1", "1G")));
      await jobReports(/"state":"(?!running)/, minutes(4));
    });
    expect(await weightOf(1)).toBeUndefined();
    // The guard predicts the usage after the move. During the move, an OSD can receive data before it has deleted any.
    const fullest = async (): Promise<number> => Math.max(...(await used.usage()).map(({ ratio }) => ratio));
    await expect.poll(fullest, { timeout: 60_000, interval: 2000 }).toBeLessThan(0.85);
  }, 600_000);

  it("asks before a replacement leaves the 2+1 pool without redundancy, and then replaces the disk", async () => {
    const [path = ""] = await used.lab.disk("n2", "768M");
    const expected = /coded would have no redundancy.*--yes.*OSD_NEEDED/;
    expect(await refusal(used, `disk replace 4 ${path} --erase-first --dry-run`)).toMatch(expected);
    expect(await refusal(used, `disk replace 4 ${path} --erase-first`)).toMatch(expected);
    // The lab marks an OSD out after ten seconds, which a replacement can exceed. Ceph would then copy its data to osd.5.
    await used.cluster.ceph("n1", "tell", "mon.*", "config", "set", "mon_osd_down_out_interval", "600");
    await whileWriting(used, () =>
      used.cluster.run("n1", "disk", "replace", "4", path, "--erase-first", "--yes"),
    );
  }, 600_000);
});
