// Three hosts from "two have disks" to "full", and out of it again by the steps that `doctor` names.
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PageLinks } from "#features/admin/page-server/contract.ts";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import type { Capacity, CapacityPlan } from "#features/storage/capacity/contract.ts";
import { browserOn, picture, visit } from "#test/lab/support/browser.ts";
import type { CephQuery } from "#test/lab/support/ceph-connection.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { fillUp } from "#test/lab/support/filling.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { toleratedFailures } from "#test/lab/support/tolerated-failures.ts";

interface PgMap {
  readonly data_bytes: number;
  readonly pgs_by_state: readonly { readonly state_name: string }[];
}

const slowly = { ...minutes(2), everyMs: 1500 };

labSuite("a small cluster that runs full", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let images = 0;

  const json = async <T>(...args: string[]): Promise<T> =>
    JSON.parse(await cluster.run("n1", ...args, "--format", "json")) as T;
  const examined = (description: string, accept: (report: Examination) => boolean): Promise<Examination> =>
    lab.waitFor(
      description,
      async (note) => {
        const report = await json<Examination>("doctor");
        note(report);
        return accept(report) && report;
      },
      slowly,
    );
  const codesOf = ({ findings }: Examination): string[] => findings.map(({ code }) => code);
  const queryOnce: CephQuery = (...args) => cluster.cephJson("n1", ...args);
  const fullRatio = async (query = queryOnce): Promise<number> =>
    Number((await query<{ full_ratio: number }>("osd", "dump")).full_ratio.toFixed(3));
  const ratioRestored = (): Promise<boolean> =>
    cluster.waitForCeph(
      "n1",
      "the original ratio",
      async (query) => (await fullRatio(query)) === 0.95,
      slowly,
    );
  const writeImage = async (bytes: number): Promise<number> => {
    images += 1;
    const script = `head -c ${bytes} /dev/urandom | rbd import --no-progress - data/image${images}`;
    const { exitCode } = await lab.exec(
      "n1",
      ["timeout", String(20 + Math.ceil(bytes / 2 ** 22)), "sh", "-c", script],
      minutes(3),
    );
    return exitCode === 0 ? bytes : 0;
  };
  const fill = async (): Promise<void> => {
    await fillUp(cluster, "n1", writeImage);
    await cluster.waitForCeph(
      "n1",
      "OSD_FULL",
      async (query) => {
        if ("OSD_FULL" in (await query<{ checks: object }>("health")).checks) return true;
        // Ceph may have freed space since the last write.
        await fillUp(cluster, "n1", writeImage);
        return false;
      },
      slowly,
    );
  };

  beforeAll(async () => {
    lab = await Lab.up("full", { nodes: 3, clock: true });
    cluster = new LabCluster(lab);
    await cluster.formed(["n1", "n2", "n3"]);
    for (const [node, disks] of Object.entries({
      n1: await lab.disk("n1", "512M"),
      n2: await lab.disk("n2", "1G", 2),
    })) {
      await cluster.run(node, "waitready", "--timeout", "180");
      await cluster.run(node, "disk", "add", ...disks);
    }
    await cluster.seated("n1", 3);
    await cluster.ceph(
      "n1",
      "osd",
      "pool",
      "create",
      "data",
      "32",
      "32",
      "replicated",
      "microceph_auto_osd",
      "--size",
      "3",
    );
    await cluster.ceph("n1", "osd", "pool", "application", "enable", "data", "rbd");
  });
  afterAll(() => lab?.down());

  it("does not promise to survive a host while only two hosts have disks", async () => {
    const report = await examined(
      "the warning",
      (one) => codesOf(one).includes("FAILURE_NOT_SURVIVED") && one.headroom?.space?.pool === "data",
    );
    expect(report.headroom?.survives).toMatchObject({
      hosts: 0,
      text: "any one disk, but not host n2",
      reasons: ["if n2 fails, I/O to parts of pool data stops, but no data is lost"],
    });
    expect(await cluster.run("n1", "status")).toContain("Survives: any one disk, but not every host\n");
    const { survives } = await json<CapacityPlan>("capacity", "--add", "n3=1GiB");
    expect(toleratedFailures(survives)).toBe("any one host");
    const refused = await cluster.cli("n1", "capacity", "raise-full-ratio");
    expect(refused).toMatchObject({ exitCode: 4, stderr: expect.stringContaining("no OSD is full") });

    await cluster.run("n3", "disk", "add", "loop,1G,1");
    await examined(
      "three storage hosts",
      ({ headroom }) =>
        toleratedFailures(headroom?.survives) === "any one host" && !!headroom?.space?.writableBytes,
    );
  });

  it("names the full OSD, its host and the cause, and no quota", async () => {
    await fill();
    const report = await examined(
      "the full OSD",
      (one) =>
        codesOf(one).includes("OSD_FULL") && !codesOf(one).some((code) => /(NEAR|BACKFILL)FULL/.test(code)),
    );
    expect(report.findings.filter(({ code }) => code.endsWith("FULL"))).toMatchObject([
      {
        code: "OSD_FULL",
        severity: "error",
        text: expect.stringMatching(
          /^osd\.\d on n1 is 9.* full, so writes to pool data are blocked; n1 has less disk space/,
        ),
        remedy: expect.stringMatching(
          /raise-full-ratio.*add a disk to n1 .* another storage host does not help/,
        ),
      },
    ]);
    expect(report.headroom?.space?.writableBytes).toBe(0);
  });

  it("restores a raised full ratio after the leader that raised it was killed", async () => {
    const { name: leader } = await cluster.holder("n1");
    await cluster.run(leader, "capacity", "raise-full-ratio", "--for", "25s");
    await lab.kill(leader, "daemon");
    expect(await fullRatio()).toBeGreaterThan(0.95);
    await ratioRestored();
    await lab.start(leader);
    await cluster.formed(["n1", "n2", "n3"]);
    expect(await cluster.cephJson("n1", "config-key", "dump", "microceph/full-ratio/")).toEqual({});
  });

  it("deletes an image while the ratio is raised, and then restores the ratio early", async () => {
    const remove = ["timeout", "30", "rbd", "rm", "--no-progress", "data/image2"];
    expect((await lab.exec("n1", remove, minutes(1))).exitCode).not.toBe(0);
    await cluster.run("n1", "capacity", "raise-full-ratio");
    await examined("the raise to be shown", (one) => codesOf(one).includes("FULL_RATIO_RAISED"));
    await lab.waitFor(
      "the deletion",
      async () => (await lab.exec("n1", remove, minutes(1))).exitCode === 0,
      slowly,
    );
    await ratioRestored();
    await examined(
      "the end of the blockage",
      (one) => !codesOf(one).some((code) => ["OSD_FULL", "FULL_RATIO_RAISED"].includes(code)),
    );
  });

  it("shows a full cluster on the web page", async () => {
    await fill();
    const directory = await mkdtemp(join(tmpdir(), "microceph-page-"));
    const browser = await browserOn(lab, "n1", directory);
    try {
      const page = await visit(browser, (await json<PageLinks>("ui")).links[0] ?? "");
      page.setDefaultTimeout(30_000);
      await page.getByRole("button", { name: "Skip for now" }).click();
      await page.getByText("The cluster has run out of space.").first().waitFor();
      await page.getByText("No more data fits in data.").waitFor();
      await page.getByText("No margin", { exact: true }).waitFor();
      await picture(page, "full");
    } finally {
      await browser.close();
      await rm(directory, { recursive: true, force: true });
    }
  });

  it("accepts writes again after a disk is added to the named host", async () => {
    await cluster.run("n2", "disk", "add", ...(await lab.disk("n1", "512M")), "--target", "n1");
    await examined(
      "free space",
      (one) => !codesOf(one).includes("OSD_FULL") && !!one.headroom?.space?.writableBytes,
    );
    expect(await writeImage(2 ** 20)).toBe(2 ** 20);
  });

  it("projects the date of running full after a day of growth", async () => {
    const reported = (description: string, accept: (report: Capacity) => boolean): Promise<Capacity> =>
      lab.waitFor(
        description,
        async (note) => {
          const report = (await lab.get("n3", "/1.0/capacity")) as Capacity;
          note(report);
          return accept(report) && report;
        },
        { ...slowly, deadlineMs: 45_000 },
      );
    const stored = ({ pools }: Capacity): number =>
      pools.find(({ pool }) => pool === "data")?.storedBytes ?? 0;
    // While data moves to the new disk, Ceph counts the additional copies as stored data.
    await cluster.waitForCeph(
      "n1",
      "the data to move and its old copies to be deleted",
      async (query, note) => {
        const { pgmap } = await query<{ pgmap: PgMap }>("status");
        const { pools } = await query<{ pools: { stats: { stored: number } }[] }>("df");
        const surplus = pools.reduce((sum, { stats }) => sum + stats.stored, -pgmap.data_bytes);
        note({ surplus, pgmap });
        const isClean = pgmap.pgs_by_state.every(({ state_name }) => state_name.startsWith("active+clean"));
        return isClean && Math.abs(surplus) < 2 * 2 ** 20;
      },
      slowly,
    );
    // Each jump of the clock makes the next reading a new hourly sample.
    await lab.clock("n3", 3600);
    const before = await reported(
      "a reading with the new time",
      ({ asOf }) => Date.parse(asOf ?? "") > Date.now(),
    );
    expect(before.space?.fullAt).toBeNull();
    const written = await writeImage(30 * 2 ** 20);
    await reported("the new data", (report) => stored(report) > stored(before) + written / 2);
    await lab.clock("n3", 26 * 3600);
    const { space } = await reported("the projection", (report) => Boolean(report.space?.fullAt));
    expect(Date.parse(space?.fullAt ?? "")).toBeGreaterThan(Date.now() + 26 * 3_600_000);
    expect(Date.parse(space?.fullAt ?? "")).toBeLessThan(Date.now() + 60 * 86_400_000);
  });

  it("promises no further host while one is off, and nothing without quorum", async () => {
    await lab.kill("n3", "all");
    const report = await examined("a lower promise", ({ headroom }) => headroom?.survives.hosts === 0);
    expect(report.headroom?.survives.reasons).toContain(
      "if n1 or n2 fails, Ceph's monitors lose their quorum and all I/O stops",
    );
    await lab.kill("n2", "all");
    await lab.waitFor(
      "an unknown headroom",
      async () => (await lab.cephStatus("n1")).headroom?.survives.hosts === null,
      slowly,
    );
    expect(await lab.get("n1", "/1.0/capacity")).toMatchObject({ space: { writableBytes: null } });
  });
});
