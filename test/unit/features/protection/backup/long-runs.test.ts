import { chmod, mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { contentsTable, protectionRows, protectionSummary } from "#features/protection/backup/backup-text.ts";
import { type Catalog, chooseBackup, readCatalog } from "#features/protection/backup/catalog.ts";
import { shareStates } from "#features/protection/backup/checking/protection.ts";
import { readHistory } from "#features/protection/backup/history.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { backupsOf } from "#features/protection/backup/restic/tags.ts";
import { deleteExpired } from "#features/protection/backup/saving/delete-expired.ts";
import { untilDeletionEnds } from "#features/protection/backup/saving/deletion-lock.ts";
import {
  type BackupSource,
  type BackupWork,
  makeBackup,
  type StoredBackup,
} from "#features/protection/backup/saving/make-backup.ts";
import { expiredSnapshots } from "#features/protection/backup/saving/retention.ts";
import { saveDirectory } from "#features/protection/backup/saving/save-directory.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";

const { signal } = new AbortController();
const outage = new MicrocephError("BACKUP_TARGET_UNREACHABLE", "the connection was lost");
/** Without these capabilities, root cannot read a file with mode 0 either. */
const withoutOverride = process.getuid?.() === 0 ? ["--bounding-set=-dac_override,-dac_read_search"] : [];

// Each test uses its own host name, and so has its own backups in the shared repository.
describe.skipIf(!isInstalled("restic"))("backups that fail or are interrupted", { timeout: 180_000 }, () => {
  let base: string;
  /** For each run of restic: the source, and how many files restic has read. */
  let reads: string[] = [];

  function use<T>(work: (repository: Repository) => Promise<T>): Promise<T> {
    const location = { kind: "directory", url: join(base, "repository") } as const;
    return Repository.use(
      { location, secrets: { passphrase: "runs" }, directory: join(base, "state"), signal },
      work,
    );
  }

  async function write(files: Record<string, string>): Promise<void> {
    for (const [path, text] of Object.entries(files)) {
      await mkdir(dirname(join(base, path)), { recursive: true });
      await writeFile(join(base, path), text);
    }
  }

  function directory(name: string): BackupSource {
    return {
      source: name === "cluster" ? name : `fs:${name}`,
      sourceId: name,
      definition: name === "cluster" ? { kind: name } : { kind: "fs", name },
      save: (saving) =>
        saveDirectory(
          {
            ...saving,
            onMessage: (message) => {
              if (message.message_type === "summary")
                reads.push(`${name} ${Number(message.files_new) + Number(message.files_changed)}`);
              saving.onMessage(message);
            },
          },
          {
            cwd: join(base, name),
            directory: join(base, name),
            root: `/${name}`,
            arguments: [`../${name}`],
            excluded: [],
            shares: null,
            mount: async (argv) => ({ program: "setpriv", args: [...withoutOverride, ...argv], env: {} }),
          },
        ),
    };
  }
  const failing = (name: string, error: Error): BackupSource => ({
    ...directory(name),
    save: () => Promise.reject(error),
  });

  function backUp(
    host: string,
    sources: BackupSource[],
    change: Partial<BackupWork> = {},
  ): Promise<StoredBackup> {
    reads = [];
    return use((repository) =>
      makeBackup({
        repository,
        host,
        clusterName: "home",
        keep: "1d",
        inventory: async () => ({ sources, users: [], s3Users: [], failures: [] }),
        resumed: null,
        dueSince: null,
        layout: "single",
        stageBytes: 2 ** 30,
        remember() {},
        onCatalog() {},
        report() {},
        async confirm() {},
        now: Date.now,
        signal,
        ...change,
      }),
    );
  }

  const prune = (host: string): Promise<string | null> =>
    use(async (one) =>
      deleteExpired(one, await readHistory(one, await one.snapshots(), host), {
        keep: "1d",
        now: Infinity,
        isFull: false,
        signal,
      }),
    );
  const catalogOf = (ownHost: string, id?: string): Promise<Catalog> =>
    use(async (one) =>
      readCatalog(one, chooseBackup(await one.snapshots(), { id, ownHost, isEverything: false }).id),
    );
  const contents = ({ entries }: Catalog, path: string): Promise<string> =>
    use((one) =>
      one.read(["dump", entries.find((entry) => path.startsWith(`${entry.path}/`))?.snapshot ?? "", path]),
    );

  beforeAll(async () => {
    base = await mkdtemp(join(tmpdir(), "long-backup-"));
    await write({ "cluster/keys": "secret", "a/note": "in a", "b/note": "in b" });
    await use(({ url }) => createCheapRepository(url, "runs"));
  }, 120_000);
  afterAll(() => rm(base, { recursive: true, force: true }));

  it("stores the keys first in each attempt, and neither loses nor reads again the other finished sources", async () => {
    const host = "interrupted";
    await expect(backUp(host, [directory("a"), failing("b", outage), directory("cluster")])).rejects.toBe(
      outage,
    );
    expect(reads).toEqual(["cluster 1", "a 1"]);
    const interim = await catalogOf(host);
    expect(interim.failures).toMatchObject([{ source: "fs:b" }]);
    expect(await contents(interim, "/cluster/keys")).toBe("secret");

    await write({ "cluster/keys": "sealed with a new passphrase" });
    const { id, catalog, history } = await backUp(host, ["a", "b", "cluster"].map(directory), {
      dueSince: interim.at,
    });
    expect(await contents(catalog, "/cluster/keys")).toBe("sealed with a new passphrase");
    expect(reads).toEqual(["cluster 1", "b 1"]);
    expect(catalog).toMatchObject({ at: interim.at, failures: [] });
    expect(backupsOf(history.snapshots)).toMatchObject([
      { id },
      { tags: expect.arrayContaining(["incomplete"]) },
    ]);
    const expired = expiredSnapshots(history, { keep: "1d", now: Date.now() });
    expect(expired.map(({ tags }) => tags[0])).toEqual(["catalog", "catalog"]);
  });

  it("retries only the source that failed, and reads every source in the next regular backup", async () => {
    const host = "interrupted";
    const { catalog } = await backUp(host, [directory("a"), failing("b", new Error("broken"))]);
    expect(reads).toEqual(["a 0"]);
    const retry = await backUp(host, ["a", "b"].map(directory), { dueSince: catalog.at });
    expect(reads).toEqual(["b 0"]);
    expect(retry.catalog).toMatchObject({ at: catalog.at, failures: [] });
    await prune(host);
    expect(await contents(await catalogOf(host), "/a/note")).toBe("in a");
  });

  it("backs up the other sources again between the stages of a source that takes days", async () => {
    await write({
      "slow/1": "0123456789",
      "slow/2": "0123456789",
      "slow/3": "0123456789",
      "daily/note": "day 1",
    });
    let time = Date.now();
    const slow: BackupSource = {
      ...directory("slow"),
      save: async (saving) => {
        if (reads.includes("slow 1")) await write({ "daily/note": "day 2" });
        time += 13 * 3_600_000;
        return directory("slow").save(saving);
      },
    };
    const plan = { stageBytes: 10, intervalMs: 86_400_000, now: () => time };
    const { catalog } = await backUp("weeks", [slow, directory("daily")], plan);
    expect(reads).toEqual(["slow 1", "slow 1", "daily 1", "slow 1"]);
    expect([catalog.failures, await contents(catalog, "/daily/note")]).toEqual([[], "day 2"]);
  });

  it("keeps the finished stages of a large directory, and reads each file once", async () => {
    const host = "staged";
    const names = ["a.b/1", "a.b/[x]*", "a.b/[x]*2", "a.c", "z/ü/1", "z/ü/2", "zz"];
    await write(Object.fromEntries(names.map((name) => [`large/${name}`, "0123456789"])));
    const large = directory("large");
    const breaking: BackupSource = {
      ...large,
      save: (saving) =>
        reads.length === 0 ? large.save(saving) : Promise.reject(new Error("the mount was lost")),
    };
    const { catalog } = await backUp(host, [breaking], { stageBytes: 20 });
    expect(reads).toEqual(["large 2"]);
    expect(catalog.entries).toEqual([]);
    await backUp(host, [failing("large", new Error("still lost"))]);
    await prune(host);
    const finished = await backUp(host, [large], { stageBytes: 10 });
    expect(reads).toEqual(["large 1", "large 2", "large 2"]);
    expect(finished.catalog).toMatchObject({ entries: [{ bytes: 70 }], failures: [] });
    expect(finished.catalog.stages).toBeUndefined();
  });

  it("stores the readable files, lists the others, and keeps the last backup of each", async () => {
    const host = "unreadable";
    const source = [directory("c")];
    await write({ "c/first": "1" });
    const whole = await backUp(host, source);
    await chmod(join(base, "c/first"), 0);
    await write({ "c/sub/second": "2" });
    const withSecond = await backUp(host, source);
    await chmod(join(base, "c/sub/second"), 0);
    await write({ "c/third": "3" });
    const expendable = await backUp(host, source);
    const { id, catalog, history } = await backUp(host, source);
    const unreadable = [
      { path: "first", error: "permission denied", backup: whole.id },
      { path: "sub/second", error: "permission denied", backup: withSecond.id },
    ];
    expect(catalog.entries).toMatchObject([{ unreadable }]);
    expect(catalog.failures).toEqual([
      { source: "fs:c", error: expect.stringContaining('"sub/second"'), names_files: true },
    ]);
    expect(history.snapshots.at(-1)?.tags).toContain("incomplete");
    const { rows } = contentsTable({ ...catalog, id, sources: catalog.entries });
    expect(rows.at(-1)?.at(-1)).toContain(`--backup ${withSecond.id}`);

    await prune(host);
    await expect(catalogOf(host, expendable.id)).rejects.toMatchObject({ code: "NOT_FOUND" });
    expect(await contents(await catalogOf(host), "/c/third")).toBe("3");
    expect(await contents(await catalogOf(host, withSecond.id), "/c/sub/second")).toBe("2");

    const settings = { name: "c" } as never;
    const entries = catalog.entries.map((one) => ({
      ...one,
      definition: { kind: "share", settings } as const,
    }));
    const { shares, incompleteShares } = shareStates({ entries }, { shares: { c: whole.catalog.at } });
    const protection = [{ share: "c", protected_at: shares.c ?? null, incomplete: incompleteShares.c }];
    expect(shares).toEqual({ c: whole.catalog.at });
    expect(protectionSummary(protection, catalog.at)).toBe("Backed up: 0 of 1 share\n");
    expect(protectionRows(protection, catalog.at).join()).toMatch(/partly backed up.*2 paths/);
  });

  it("lets a restore wait for restic's exclusive lock, unless that lock is stale", async () => {
    const stop = new AbortController();
    // The limit keeps restic busy while it holds the lock.
    const argv = (one: Repository): string[] => one.restic("--limit-download=1", "check", "--read-data");
    const holder = use((one) => one.run({ argv: argv(one) }, { signal: stop.signal })).catch(() => undefined);
    const isLock = (name: string): boolean => /^[0-9a-f]{64}$/.test(name);
    await vi.waitUntil(async () => (await readdir(join(base, "repository/locks"))).some(isLock), 60_000);
    const onWait = vi.fn(() => stop.abort());
    await use((one) => untilDeletionEnds(one, { now: () => Date.now() + 3_600_000, signal, onWait }));
    expect(onWait).not.toHaveBeenCalled();
    await use((one) => untilDeletionEnds(one, { now: Date.now, signal, onWait }));
    expect(onWait).toHaveBeenCalled();
    expect(await readdir(join(base, "repository/locks"))).toEqual([]);
    await holder;
  });
});
