import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { type Catalog, readCatalog } from "#features/protection/backup/catalog.ts";
import { readHistory, storedCopies } from "#features/protection/backup/history.ts";
import type { Repository } from "#features/protection/backup/restic/repository.ts";
import { backupsOf, type Snapshot } from "#features/protection/backup/restic/tags.ts";
import { deleteExpired } from "#features/protection/backup/saving/delete-expired.ts";
import { makeBackup } from "#features/protection/backup/saving/make-backup.ts";
import { expiredSnapshots } from "#features/protection/backup/saving/retention.ts";
import { isInstalled } from "#process/is-installed.ts";
import { releasedBinary } from "#test/lab/support/released.ts";
import {
  type Contents,
  contentsOf,
  dayMs,
  hourMs,
  ModelCluster,
} from "#test/unit/features/protection/backup/model-cluster.ts";
import { ModelDisk } from "#test/unit/features/protection/backup/model-disk.ts";

interface Released {
  makeBackup(work: object): Promise<{ id: string; snapshots: Snapshot[] }>;
  deleteExpired(repository: Repository, snapshots: readonly Snapshot[], options: object): Promise<unknown>;
  expiredSnapshots(snapshots: readonly Snapshot[], options: object): Snapshot[];
  readCatalog(repository: Repository, id: string): Promise<Catalog>;
}

// The release is built only on a machine that can have a lab.
const canRun = isInstalled("restic") && process.env.MICROCEPH_LAB_OBSTACLE === undefined;

describe.skipIf(!canRun)("a repository that 6fb8956 also uses", { timeout: 600_000 }, () => {
  const host = "home";
  const clock = { now: 0 };
  let released: Released;
  let cluster: ModelCluster;
  let disk: ModelDisk;

  beforeAll(async () => {
    const directory = join(releasedBinary("6fb8956", "microcephd"), "../../src/features/protection/backup");
    for (const name of ["make-backup", "delete-expired", "retention", "catalog"])
      released = { ...released, ...(await import(join(directory, `${name}.ts`))) };
  }, 120_000);

  async function begin(...names: string[]): Promise<void> {
    clock.now = Date.parse("2025-01-30T02:00:00Z");
    cluster = new ModelCluster(host, clock);
    disk = await ModelDisk.create("restic", clock);
    for (const name of names) cluster.create(name);
  }

  /** Backs up and prunes, with the release or in one of our formats. */
  function night(format: "released" | number, keep: string): Promise<string> {
    cluster.pass(dayMs + hourMs);
    return disk.use(async (repository) => {
      const work = cluster.work(repository, keep);
      const rule = { host, keep, now: clock.now, isFull: false, signal: work.signal };
      if (format === "released") {
        const { id, snapshots } = await released.makeBackup({ ...work, retried: null, onInterim() {} });
        await released.deleteExpired(repository, snapshots, rule);
        return id;
      }
      const { id, history } = await makeBackup(work);
      await deleteExpired(repository, history, rule);
      return id;
    });
  }

  const lastRead = (name: string): Contents =>
    contentsOf(cluster.readings.findLast((one) => one.name === name) ?? expect.unreachable());
  const restored = async (id: string, ...sources: string[]): Promise<Set<Contents>> =>
    new Set((await cluster.tryRestore(disk, { id, sources })).map(contentsOf));

  it("loses nothing that the earlier rule keeps, and restores the earlier backups whole", async () => {
    await begin("fs:a", "fs:b");
    const backups = new Map<string, Set<Contents>>();
    const changes = [
      () => undefined,
      () => cluster.failing.add("fs:b"),
      () => cluster.create("fs:a"),
      () => cluster.sources.delete("fs:b"),
    ];
    for (const change of changes) {
      change();
      backups.set(await night("released", "7d"), new Set(["fs:a", "fs:b"].map(lastRead)));
    }
    const compareRules = async (): Promise<void> => {
      const snapshots = await disk.snapshots();
      const history = await disk.use((repository) => readHistory(repository, snapshots, host));
      // The earlier rule is asked without the tags by which our catalogs protect all copies from it.
      const plain = snapshots.map((one) =>
        backups.has(one.id) ? one : { ...one, tags: one.tags.filter((tag) => !tag.startsWith("uses:")) },
      );
      for (const keep of ["1d", "2d", "3d", "2w", "2mo", "7d,4w,12mo"]) {
        const rule = { host, keep, now: clock.now };
        const expired = released.expiredSnapshots(plain, rule).map(({ id }) => id);
        expect(
          expiredSnapshots(history, rule).filter(({ id }) => !expired.includes(id)),
          keep,
        ).toEqual([]);
      }
    };
    await compareRules();
    await night(5, "7d");
    await compareRules();
    for (const [id, contents] of backups) expect(await restored(id, "fs:a", "fs:b"), id).toEqual(contents);
  });

  it.each([4, 5])(
    "keeps what our catalog in format %i needs, and each version reads the other's",
    async (format) => {
      await begin("fs:a", "fs:b");
      await night("released", "1d");
      const [whole, replaced] = cluster.readings;
      if (whole === undefined || replaced === undefined) expect.unreachable();
      cluster.sources.clear();
      await cluster.restore(disk, { sources: ["fs:a"], path: "urgent" });
      cluster.create("fs:b").stages = 1;
      const ours = await night(format, "7d");
      const contents = ["fs:a", "fs:b"].map(lastRead);
      const { entries, earlier = [] } = await disk.use((repository) => readCatalog(repository, ours));

      cluster.sources.delete("fs:b");
      const theirs = await night("released", "2d");
      const partial = lastRead("fs:a");
      const snapshots = await disk.snapshots();
      expect(backupsOf(snapshots).map(({ id }) => id)).toEqual([theirs, ours]);
      expect(storedCopies([...entries, ...earlier], snapshots)).toHaveLength(5);
      expect(await restored(ours, "fs:*")).toEqual(new Set([...contents, contentsOf(whole)]));
      expect(await restored(replaced.snapshot, "fs:b")).toEqual(new Set([contentsOf(replaced)]));
      await disk.use(async (repository) => {
        const seen: Contents[] = [];
        for (const { source, snapshot, path, at } of (await released.readCatalog(repository, ours)).entries)
          seen.push(contentsOf({ name: source, text: await repository.read(["dump", snapshot, path]), at }));
        expect(seen).toEqual(contents);
      });

      cluster.failing.add("fs:a");
      const last = await night(format, "1d");
      expect(await restored(last, "fs:a", "fs:b")).toEqual(
        new Set([partial, contentsOf(whole), lastRead("fs:b")]),
      );
    },
  );
});
