import { mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { withCurrentIds } from "#features/protection/backup/catalog.ts";
import { stateFromRepository } from "#features/protection/backup/checking/protection.ts";
import { verifyBackup } from "#features/protection/backup/checking/verify-backup.ts";
import { readHistory } from "#features/protection/backup/history.ts";
import { Repository, type Secrets } from "#features/protection/backup/restic/repository.ts";
import { backupsOf, beganAt } from "#features/protection/backup/restic/tags.ts";
import { listFiles } from "#features/protection/backup/restoring/list-files.ts";
import { restoreFiles } from "#features/protection/backup/restoring/restore-files.ts";
import type { Checkpoint } from "#features/protection/backup/restoring/restoring.ts";
import { deleteExpired } from "#features/protection/backup/saving/delete-expired.ts";
import { extendedRule } from "#features/protection/backup/saving/keep-rule.ts";
import {
  type BackupProgress,
  type BackupSource,
  makeBackup,
  type StoredBackup,
} from "#features/protection/backup/saving/make-backup.ts";
import { saveDirectory } from "#features/protection/backup/saving/save-directory.ts";
import { absentFileSystems } from "#features/protection/backup/sources/inventory.ts";
import { replacePassphrase } from "#features/protection/backup/targets/passphrase.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository, replaceWithCheapKey } from "#test/support/cheap-restic-key.ts";
import { damageFile, stateFiles } from "#test/support/state-files.ts";

const host = "ours";
const { signal } = new AbortController();

// The tests build on each other, because every backup starts restic several times.
describe.skipIf(!isInstalled("restic"))(
  "backups of plain directories with restic",
  { timeout: 120_000 },
  () => {
    let base: string;
    let first: StoredBackup;
    let progress: BackupProgress;

    function use<T>(work: (repository: Repository) => Promise<T>, passphrase = "snapshot"): Promise<T> {
      const location = { kind: "directory", url: join(base, "repository") } as const;
      return Repository.use(
        { location, secrets: { passphrase }, directory: join(base, "state"), signal },
        work,
      );
    }

    /** With `unreadable`, restic stores a snapshot without that path, and exits with 3. */
    function directory(name: string, ...unreadable: string[]): BackupSource {
      return {
        source: `fs:${name}`,
        sourceId: name,
        definition: { kind: "fs", name },
        save: (saving) =>
          saveDirectory(saving, {
            cwd: join(base, name),
            directory: join(base, name),
            root: `/${name}`,
            arguments: [`../${name}`, ...unreadable],
            excluded: [],
            shares: null,
          }),
      };
    }

    const backUp = (...sources: BackupSource[]): Promise<StoredBackup> => resume(null, sources);
    const resume = (
      resumed: BackupProgress | null,
      sources: BackupSource[],
      pools: string[] = [],
    ): Promise<StoredBackup> =>
      use((repository) =>
        makeBackup({
          repository,
          host,
          clusterName: "home",
          keep: "3d,5y",
          inventory: async () => ({
            sources,
            users: [],
            s3Users: [],
            failures: [],
            absent: absentFileSystems(
              pools.map((name, id) => ({ id, name })),
              [],
            ),
          }),
          resumed,
          remember(latest) {
            progress = latest;
          },
          dueSince: null,
          layout: "single",
          stageBytes: 2 ** 30,
          onCatalog() {},
          report() {},
          async confirm() {},
          now: Date.now,
          signal,
        }),
      );
    const prune = (isFull = false): Promise<string | null> =>
      use(async (repository) =>
        deleteExpired(repository, await readHistory(repository, await repository.snapshots(), host), {
          keep: "1d",
          now: Infinity,
          isFull,
          signal,
        }),
      );
    const snapshotIds = async (): Promise<string[]> =>
      (await use((one) => one.snapshots())).map(({ id }) => id);

    function restore(
      into: string,
      request: { beside: boolean; path?: string; memory?: Checkpoint },
    ): Promise<string | null> {
      const [entry] = first.catalog.entries;
      if (entry === undefined) throw new Error("the first backup is empty");
      return use(async (repository) => {
        await mkdir(join(base, into), { recursive: true });
        const { path, memory = {} } = request;
        const remember = (change: Checkpoint): void => void Object.assign(memory, change);
        const restoring = {
          repository,
          entry,
          path,
          copyName: "copy",
          resumed: { ...memory },
          remember,
          announce() {},
          onMessage() {},
        };
        return restoreFiles(restoring, {
          cwd: join(base, into),
          mayCopy: request.beside,
          target: { kind: "share", name: "a" },
          naming: "mapped",
          writable: {},
        });
      });
    }

    beforeAll(async () => {
      base = await mkdtemp(join(tmpdir(), "data-backup-"));
      for (const name of ["a", "b"]) {
        await mkdir(join(base, name));
        await writeFile(join(base, name, "note"), `in ${name}`);
      }
      await use(({ url }) => createCheapRepository(url, "snapshot"));
      first = await backUp(directory("a"), directory("b"));
    }, 120_000);
    afterAll(() => rm(base, { recursive: true, force: true }));

    it("stores no second backup when it resumes after the catalog was stored", async () => {
      const { id, catalog, history } = await resume(progress, [directory("a"), directory("b")]);
      expect(backupsOf(history.snapshots)).toMatchObject([{ id }]);
      expect(catalog.entries.map(({ snapshot }) => snapshot)).toEqual(
        first.catalog.entries.map(({ snapshot }) => snapshot),
      );
    });

    it("fails if it cannot read its catalog back", async () => {
      const invalid = { ...directory("a"), definition: { kind: "fs", name: "not a name" } } as const;
      const before = await snapshotIds();
      await expect(backUp(invalid)).rejects.toMatchObject({ code: "BACKUP_DAMAGED" });
      const added = (await snapshotIds()).filter((id) => !before.includes(id));
      await use((one) => one.run({ argv: one.restic("forget", ...added) }));
    });

    it("reads the repository although every file of restic's cache is empty", async () => {
      const before = await snapshotIds();
      const cached = stateFiles(join(base, "state/cache"));
      for (const { path } of cached) damageFile(path, "emptied");
      expect(await snapshotIds()).toEqual(before);
      const version = cached.find(({ name }) => name.endsWith("/version"))?.path ?? "";
      expect(await readFile(version, "utf8")).toBe("1");
    });

    it("reports a wrong passphrase, and leaves no secret on disk", async () => {
      await expect(use((one) => one.exists(), "mistaken")).rejects.toMatchObject({
        code: "BACKUP_PASSPHRASE_WRONG",
      });
      expect(await readdir(join(base, "state"))).toEqual(["cache"]);
    });

    it("fills an empty directory, and otherwise restores only beside the existing files", async () => {
      await restore("out", { beside: false });
      expect(await readdir(join(base, "out"))).toEqual(["note"]);
      await writeFile(join(base, "out/note"), "newer");
      await restore("out", { beside: false });
      await restore("out", { beside: true });
      await expect(restore("out", { beside: true, path: "none" })).rejects.toThrow("does not contain");
      expect(await readdir(join(base, "out"))).toEqual(["copy", "note"]);
      expect(await readFile(join(base, "out/note"), "utf8")).toBe("newer");
      expect(await readFile(join(base, "out/copy/note"), "utf8")).toBe("in a");
    });

    it("restores no second copy when it resumes after the files were placed", async () => {
      for (const [expected, listing] of [
        ["", ["note"]],
        ["copy", ["copy", "note"]],
      ] as const) {
        const memory = {};
        expect(await restore("resumed", { beside: true, memory })).toBe(expected);
        expect(await restore("resumed", { beside: true, memory })).toBe(expected);
        expect(await readdir(join(base, "resumed"))).toEqual(listing);
      }
    });

    it("restores the files again if its staged files have disappeared", async () => {
      expect(await restore("lost", { beside: true, memory: { directory: "" } })).toBe("");
      expect(await readdir(join(base, "lost"))).toEqual(["note"]);
    });

    it("does not follow a link that has the name of its staging directory", async () => {
      await mkdir(join(base, "linked"));
      await symlink("../b", join(base, `linked/.microceph-restore-${first.catalog.entries[0]?.snapshot}`));
      await expect(restore("linked", { beside: false })).rejects.toThrow();
      expect(await readdir(join(base, "b"))).toEqual(["note"]);
    });

    it("does not take a file system for deleted while its pools exist", async () => {
      const { catalog } = await resume(null, [], ["cephfs.b.meta", "cephfs.ancient.meta"]);
      expect(catalog.failures).toEqual([
        { source: "fs:b", error: expect.stringContaining("--exclude fs:b") },
      ]);
      expect(catalog.entries.map(({ removed }) => removed)).toEqual([true, false]);
    });

    it("does not hide the reason for a failure that names no file", async () => {
      const error = "a restore from a snapshot is unfinished";
      const save = () => Promise.reject(new MicrocephError("BACKUP_INCOMPLETE", error));
      const { catalog } = await backUp({ ...directory("b"), save });
      expect(catalog.failures).toEqual([{ source: "fs:b", error }]);
    });

    it("does not count an incomplete snapshot, and keeps the last good copy of failed and deleted sources", async () => {
      const { catalog } = await backUp(directory("a", "missing"));
      expect(catalog.failures).toEqual([
        { source: "fs:a", error: expect.stringContaining("could not be read"), names_files: true },
      ]);
      const [a, b] = first.catalog.entries;
      expect(catalog.entries).toMatchObject([
        { snapshot: a?.snapshot, removed: false },
        { snapshot: b?.snapshot, removed: true },
      ]);
    });

    it("reads the state of a target from its repository, with the times at which backups began", async () => {
      expect(backupsOf(first.history.snapshots).map(beganAt)).toEqual([first.catalog.at]);
      const state = await use(async (one) => stateFromRepository(one, await one.snapshots(), host));
      expect(state).toMatchObject({
        lastSuccessAt: first.catalog.at,
        lastBackup: { error: "could not back up fs:a" },
        lastVerify: null,
      });
    });

    it("extends a retention rule by the one that made this cluster's newest backup", async () => {
      const snapshots = await use((one) => one.snapshots());
      expect(extendedRule("7d,4w", snapshots, host)).toBe("7d,4w,5y");
      expect(extendedRule("7d,4w", snapshots, "another cluster")).toBe("7d,4w");
    });

    it("deletes old backups only after the process that holds a lock has died", async () => {
      const { id, catalog } = await backUp(directory("a"));
      const env = { RESTIC_REPOSITORY: join(base, "repository"), RESTIC_PASSWORD: "snapshot" };
      const other = execa("restic", ["--no-cache", "backup", "--stdin"], { env, reject: false });
      // restic writes its lock under a temporary name first.
      const isLock = (name: string): boolean => /^[0-9a-f]{64}$/.test(name);
      await vi.waitUntil(async () => (await readdir(join(base, "repository/locks"))).some(isLock), 60_000);
      expect(await prune()).toContain("another program");
      expect(await snapshotIds()).toContain(first.id);
      other.kill("SIGKILL");
      await other;
      await prune();
      expect((await snapshotIds()).sort()).toEqual(
        [id, ...catalog.entries.map(({ snapshot }) => snapshot)].sort(),
      );
      const verified = use((repository) => verifyBackup({ repository, host, part: "all", report() {} }));
      expect(await verified).toEqual({ id, samples: 1, read: "all" });
    });

    it("keeps and finds the last copy of a deleted source after restic has changed its ID twice", async () => {
      for (const time of ["2020-01-01 00:00:00", "2020-01-02 00:00:00"])
        await use((one) =>
          one.run({ argv: one.restic("rewrite", "--forget", "--tag=fs:b", `--new-time=${time}`) }),
        );
      const { catalog } = await backUp(directory("a"));
      await prune();
      const [, b] = withCurrentIds(catalog, await use((one) => one.snapshots())).entries;
      expect(b?.snapshot).not.toBe(first.catalog.entries[1]?.snapshot);
      expect(await use((one) => one.read(["dump", `${b?.snapshot}`, "/b/note"]))).toBe("in b");
    });

    it("frees the unused data of a full repository although no backup has expired", async () => {
      const files = async () => (await readdir(join(base, "repository/data"), { recursive: true })).length;
      const before = await snapshotIds();
      await use((one) => one.run({ argv: one.restic("backup", "--stdin") }, { input: "unused" }));
      const added = (await snapshotIds()).filter((id) => !before.includes(id));
      await use((one) => one.run({ argv: one.restic("forget", ...added) }));
      const whenFull = await files();
      await prune(true);
      expect(await files()).toBeLessThan(whenFull);
    });

    it("does not store a directory as empty while a restore into it is unfinished", async () => {
      await mkdir(join(base, "unfinished/.microceph-restore-01234567"), { recursive: true });
      const { catalog } = await backUp(directory("unfinished"));
      expect(catalog.failures).toEqual([
        { source: "fs:unfinished", error: expect.stringContaining("repeat the restore") },
      ]);
    });

    it("does not store a directory as whole while a restore has moved only some of its files", async () => {
      await mkdir(join(base, "half/.microceph-restore-01234567/ready"), { recursive: true });
      await writeFile(join(base, "half/moved"), "restored");
      const { catalog } = await backUp(directory("half"));
      expect(catalog.failures).toEqual([
        { source: "fs:half", error: expect.stringContaining("repeat the restore") },
      ]);
    });

    it("fails the check if a restored sample differs from what the source had", async () => {
      const source = directory("a");
      const differing = [{ path: "/a/note", bytes: 4, sha256: "0".repeat(64) }];
      await backUp({
        ...source,
        save: async (saving) => ({ ...(await source.save(saving)), samples: differing }),
      });
      await expect(
        use((repository) => verifyBackup({ repository, host, part: 0, report() {} })),
      ).rejects.toMatchObject({
        code: "BACKUP_DAMAGED",
        message: "a restored sample of fs:a differs from the original",
      });
    });

    it("lists one directory of a snapshot, and stops at the limit", async () => {
      const cwd = join(base, "files");
      await mkdir(join(cwd, "tax [1]/z-folder"), { recursive: true });
      for (const name of ["top", "tax [1]/a*", "tax [1]/b", "tax [1]/z-folder/deep"])
        await writeFile(join(cwd, name), "text");
      await use(async (repository) => {
        await repository.run({ argv: repository.restic("backup", "--tag", "listed", "../files") }, { cwd });
        const snapshot = (await repository.snapshots()).find(({ tags }) => tags.includes("listed"))?.id ?? "";
        expect(await listFiles(repository, { snapshot, path: "tax [1]" }, 3)).toMatchObject({
          entries: [
            { name: "z-folder", type: "directory", bytes: null },
            { name: "a*", type: "file", bytes: 4 },
            { name: "b" },
          ],
          truncated: false,
        });
        expect(await listFiles(repository, { snapshot, path: "" }, 1)).toMatchObject({
          entries: [{ name: "tax [1]" }],
          truncated: true,
        });
        await expect(listFiles(repository, { snapshot, path: "top" })).rejects.toMatchObject({
          code: "NOT_FOUND",
        });
      });
    });

    it("keeps a working passphrase after each interrupted change, and finally leaves only the last", async () => {
      let secrets: Secrets = { passphrase: "snapshot" };
      const change = (passphrase: string, failingWrite = 0): Promise<unknown> => {
        let writes = 0;
        return replacePassphrase({
          secrets,
          passphrase,
          store: async (stored) => {
            if (++writes === failingWrite) throw new Error("crashed");
            secrets = stored;
          },
          open: async (given, work) => {
            const result = await use(work, given.passphrase);
            // If the work has added a key, the new passphrase must open that key before it is replaced.
            await use((one) => replaceWithCheapKey(one, passphrase), passphrase);
            return result;
          },
        });
      };
      for (const [passphrase, write] of [
        ["abandoned", 2],
        ["unfinished", 3],
      ] as const) {
        await expect(change(passphrase, write)).rejects.toThrow("crashed");
        expect(await use((one) => one.exists(), secrets.passphrase)).toBe(true);
      }
      expect(await change(`the "last" $one ü`)).toEqual({ other_keys: [] });
      expect(secrets).toEqual({ passphrase: `the "last" $one ü` });
      expect(await readdir(join(base, "repository/keys"))).toHaveLength(1);
    });
  },
);
