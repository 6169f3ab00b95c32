// What a backup costs for each source. Local directories stand for file systems, and the repository is real.
import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import * as adminTask from "#ceph/command/admin-task.ts";
import * as radosgwAdmin from "#features/access/s3/radosgw-admin.ts";
import { readHistory } from "#features/protection/backup/history.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { locateEntry } from "#features/protection/backup/restoring/restore-damage.ts";
import { withFileSizes } from "#features/protection/backup/saving/checksums.ts";
import { deleteExpired } from "#features/protection/backup/saving/delete-expired.ts";
import {
  type BackupSource,
  type BackupWork,
  type Inventory,
  makeBackup,
} from "#features/protection/backup/saving/make-backup.ts";
import { saveDirectory } from "#features/protection/backup/saving/save-directory.ts";
import { s3UserRecords } from "#features/protection/backup/sources/s3-user-records.ts";
import * as runtime from "#node/runtime-of.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { recordRestic } from "./record-restic.ts";

const { signal } = new AbortController();

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

it("reads only those of 100 S3 users again that have changed, and all if it cannot tell", async () => {
  const names = Array.from({ length: 100 }, (_, at) => `user${at}`);
  const digests = Object.fromEntries(names.map((name) => [name, "old"]));
  const run = vi.fn(async ([subject, , key = ""]: readonly string[]): Promise<unknown> => {
    if (subject === "user") return names;
    return subject === "zone" ? { user_uid_pool: "meta:users.uid" } : digests[key.replace("user:", "")];
  });
  vi.spyOn(radosgwAdmin, "radosgwAdminOf").mockReturnValue(run);
  vi.spyOn(runtime, "pathsOf").mockReturnValue({} as never);
  const task = vi.spyOn(adminTask, "runAsAdmin").mockImplementation(async () => digests);
  const work = { cluster: { deps: { log: { warn() {} } } }, signal } as never;
  const first = await s3UserRecords(work, []);
  run.mockClear();
  expect(await s3UserRecords(work, first)).toEqual(first);
  expect(run).toHaveBeenCalledTimes(2);
  digests.user7 = "new";
  const changed = (await s3UserRecords(work, first)).filter(({ metadata }) => metadata === "new");
  expect([changed.map(({ name }) => name), run.mock.calls.length]).toEqual([["user7"], 5]);
  task.mockRejectedValue(new Error("no answer"));
  expect(await s3UserRecords(work, first)).toContainEqual({ name: "user7", metadata: "new" });
});

describe.skipIf(!isInstalled("restic"))("a backup of many sources", { timeout: 180_000 }, () => {
  let base: string;

  const shell = (script: string): string =>
    execFileSync("sh", ["-ec", `export RESTIC_PASSWORD=p RESTIC_REPOSITORY=repository; ${script}`], {
      cwd: base,
      encoding: "utf8",
    });
  function use<T>(work: (repository: Repository) => Promise<T>): Promise<T> {
    const location = { kind: "directory", url: join(base, "repository") } as const;
    return Repository.use(
      { location, secrets: { passphrase: "p" }, directory: join(base, "state"), signal },
      work,
    );
  }
  function directory(name: string): BackupSource {
    const cwd = join(base, "files");
    const place = {
      cwd,
      directory: cwd,
      root: "/files",
      arguments: ["../files"],
      excluded: [],
      shares: null,
    };
    const identity = { source: `fs:${name}`, sourceId: name, definition: { kind: "fs", name } } as const;
    return withFileSizes({ ...identity, save: (saving) => saveDirectory(saving, place) });
  }
  function backUp(change: Partial<BackupWork> = {}, parts: Partial<Inventory> = {}) {
    return use((repository) =>
      makeBackup({
        ...{ repository, host: "ours", clusterName: "home", keep: "1d", resumed: null, dueSince: null },
        ...{ layout: "single", stageBytes: 2 ** 30, sharesChecksums: true, now: Date.now, signal },
        inventory: async () => ({
          sources: [directory("a")],
          users: [],
          s3Users: [],
          failures: [],
          ...parts,
        }),
        remember() {},
        onCatalog() {},
        report() {},
        async confirm() {},
        ...change,
      }),
    );
  }

  beforeEach(async () => {
    base = await mkdtemp(join(tmpdir(), "many-sources-"));
    shell("mkdir -p files/sub; echo 1 >files/sub/one");
    await createCheapRepository(join(base, "repository"), "p");
  });
  afterEach(() => rm(base, { recursive: true, force: true }));

  it("runs restic once for unchanged files, and keeps their checksums after the first copy has expired", async () => {
    await backUp();
    const commands = recordRestic(base);
    const forSource = (): number => commands().filter((line) => !/catalog|snapshots$/.test(line)).length;
    const { catalog } = await backUp();
    expect(forSource()).toBe(1);

    const retention = { keep: "1d", now: Infinity, isFull: false, signal };
    await use(async (one) =>
      deleteExpired(one, await readHistory(one, await one.snapshots(), "ours"), retention),
    );
    // A new ID makes a restore look for the checksums.
    shell("restic --no-cache tag --add moved --tag fs:a");
    const located = await use(async (one) =>
      Promise.all(catalog.entries.map(async (entry) => locateEntry(one, entry, await one.snapshots()))),
    );
    expect(located).toMatchObject([{ rewritten: { checksums: [catalog.entries[0]?.listing?.snapshot] } }]);
    expect(JSON.parse(shell("restic --no-cache snapshots --json --tag fs:a"))).toHaveLength(1);
  });

  it("stores new checksums after a change, after a repair of the old ones, and in the earlier format", async () => {
    const hasOwnChecksums = async (change?: Partial<BackupWork>): Promise<boolean> => {
      const [copy] = (await backUp(change)).catalog.entries;
      shell(`restic --no-cache ls ${copy?.listing?.snapshot}`);
      return copy?.listing?.identity === copy?.identity;
    };
    await backUp();
    expect(await hasOwnChecksums({ sharesChecksums: false })).toBe(true);
    shell("rm files/sub/one");
    expect(await hasOwnChecksums()).toBe(true);
    shell("restic --no-cache tag --add repaired --path /checksums");
    expect(await hasOwnChecksums()).toBe(true);
  });

  it("goes on reading a file that is dated in the future", async () => {
    shell("touch -d 2099-01-01 files/sub/one");
    await backUp();
    const commands = recordRestic(base);
    await backUp();
    expect(commands().join()).toMatch(/--exclude=\S+sub\/one/);
  });

  it("stores a whole copy although the directories of its parent are lost", async () => {
    const { catalog } = await backUp();
    const tree = JSON.parse(shell(`restic --no-cache cat tree ${catalog.entries[0]?.snapshot}`)).nodes[0]
      .subtree;
    const pack = /belongs to pack (\w+)/.exec(
      shell(`restic --no-cache find --show-pack-id --tree ${tree}`),
    )?.[1];
    shell(`rm -r state/cache; find repository/data -name ${pack} -delete; restic --no-cache repair index`);
    const later = (await backUp()).catalog;
    expect(later.failures).toEqual([]);
    expect(shell(`restic --no-cache dump ${later.entries[0]?.snapshot} /files/sub/one`)).toBe("1\n");
  });

  it("lists no copy that was not approved, and keeps the earlier one", async () => {
    const { entries } = (await backUp()).catalog;
    const failures = [{ source: "fs:a", error: "unchecked" }];
    const { catalog } = await backUp({}, { approve: async () => failures });
    expect(catalog).toMatchObject({ failures, entries: [{ snapshot: entries[0]?.snapshot }], earlier: [] });
  });

  it("stores few catalogs in a first backup of quick sources, and one after each slow source", async () => {
    let time = Date.now();
    const sources = Array.from(
      { length: 200 },
      (_, at): BackupSource => ({
        ...directory(`s${at}`),
        save: async ({ onMessage }) => {
          if (at === 100) time += 120_000;
          const snapshot_id = String(at).padStart(8, "0");
          onMessage({ message_type: "summary", snapshot_id, total_bytes_processed: 0, data_added: 0 });
          return { path: "/files", samples: [] };
        },
      }),
    );
    const sizes: number[] = [];
    await backUp({ now: () => time, onCatalog: ({ entries }) => sizes.push(entries.length) }, { sources });
    expect(sizes).toEqual([1, 2, 3, 4, 5, 6, 101, 200]);
  });
});
