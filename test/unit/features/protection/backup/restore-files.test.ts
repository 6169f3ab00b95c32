// Restores of files from a real repository into a local directory, as an SMB share needs them.
import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Entry } from "#features/protection/backup/catalog.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { restoreFiles } from "#features/protection/backup/restoring/restore-files.ts";
import type { FileNaming } from "#features/storage/share-volumes/file-naming.ts";
import type { FileOwner } from "#features/storage/snapshots/sources.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";

const mib = 1024 ** 2;

describe.skipIf(!isInstalled("restic"))("a restore of files from a backup", { timeout: 120_000 }, () => {
  let base: string;
  let entry: Entry;

  const shell = (script: string): string =>
    execFileSync("sh", ["-ec", script], { cwd: base, encoding: "utf8" }).trim();
  function use<T>(work: (repository: Repository) => Promise<T>): Promise<T> {
    const location = { kind: "directory", url: join(base, "repository") } as const;
    const { signal } = new AbortController();
    return Repository.use(
      { location, secrets: { passphrase: "p" }, directory: join(base, "state"), signal },
      work,
    );
  }

  /** Restores into a new directory `out`, in which `meanwhile` runs before the files become visible. */
  function restore(
    path: string | undefined,
    naming: FileNaming,
    meanwhile = ":",
    newOwner?: FileOwner,
  ): Promise<string | null> {
    shell("rm -rf out; mkdir out");
    const remember = (): void => void shell(`cd out; ${meanwhile}`);
    const target = { kind: "share", name: "docs" } as const;
    return use((repository) =>
      restoreFiles(
        { repository, entry, path, copyName: "copy", resumed: {}, remember, announce() {}, onMessage() {} },
        { cwd: join(base, "out"), mayCopy: true, target, naming, newOwner, writable: {} },
      ),
    );
  }
  const listing = (): string[] => shell("cd out; find . -type f | cut -c3- | LC_ALL=C sort").split("\n");

  beforeAll(async () => {
    base = await mkdtemp(join(tmpdir(), "restore-files-"));
    shell(`mkdir -p 'files/Work [1]'; cd files; mkdir -m 700 a:b; touch Note ._Note a:b/aux a:b/._aux; cd Work*; touch Caf\u00e9 ._Caf\u00e9 Twin twin
      head -c 2M /dev/urandom >disk; truncate -s 40M disk; ln disk link`);
    const [snapshot] = await use(async (repository) => {
      await createCheapRepository(repository.url, "p");
      await repository.run({ argv: repository.restic("backup", "files") }, { cwd: base });
      return repository.snapshots();
    });
    const definition = { kind: "fs", name: "docs" } as const;
    const stored = { snapshot: snapshot?.id ?? "", path: "/files", bytes: 80 * mib };
    entry = {
      source: "fs:docs",
      definition,
      at: "2026-01-01T00:00:00Z",
      samples: [],
      removed: false,
      ...stored,
    };
  }, 120_000);
  afterAll(() => rm(base, { recursive: true, force: true }));

  it.each([
    { present: "", mayCopy: false, outcome: "refused" },
    { present: "restored-20260101-0000/old", mayCopy: false, outcome: "refused" },
    { present: ".DS_Store", mayCopy: true, outcome: "refused" },
    { present: ".DS_Store", mayCopy: false, outcome: null },
  ])("throws a refusal only instead of writing files: %j", async ({ present, mayCopy, outcome }) => {
    shell(`rm -rf out; mkdir out; ${present && `install -D /dev/null out/${present}`}`);
    const before = shell("find out");
    const restoring = { entry, path: undefined, copyName: "copy", resumed: {} };
    const target = { kind: "share", name: "docs" } as const;
    const refusal = new MicrocephError("SHARE_EXPOSED", "refused");
    const result = await use((repository) =>
      restoreFiles(
        { ...restoring, repository, remember() {}, announce() {}, onMessage() {} },
        { cwd: join(base, "out"), mayCopy, target, naming: "exact", writable: {}, refusal },
      ).catch((error: Error) => error.message),
    );
    expect([result, shell("find out")]).toEqual([outcome, before]);
  });

  it("finds a path in a client's spelling, and includes the resource fork", async () => {
    expect(await restore("\\work [1]\\CAFE\u0301", "mapped", "mkdir COPY")).toBe("copy-2");
    expect(listing()).toEqual(["copy-2/Work [1]/._Caf\u00e9", "copy-2/Work [1]/Caf\u00e9"]);
  });

  it.skipIf(process.getuid?.() !== 0).each([
    [undefined, ""],
    ["a:b", "copy/"],
  ])("gives the path %s the owner and the spelling of a new writer", async (path, copy) => {
    await restore(path, "mapped", ":", { id: 600, ownsAll: true });
    expect(listing().filter((one) => one.includes("aux"))).toEqual([
      `${copy}a\uf022b/._aux_`,
      `${copy}a\uf022b/aux_`,
    ]);
    expect(shell("find out -mindepth 1 -printf '%y %U %m\\n' | sort -u")).toBe("d 600 755\nf 600 744");
  });

  it("refuses an ambiguous path, and another spelling without SMB", async () => {
    await expect(restore("Work [1]/TWIN", "mapped")).rejects.toThrow('"Work [1]/Twin" or "Work [1]/twin"');
    await expect(restore("note", "exact")).rejects.toThrow("does not contain note");
  });

  it("does not hide a file and its fork behind one that a client has created in another case", async () => {
    expect(await restore(undefined, "mapped", "touch NOTE")).toBe("copy");
    expect(listing().filter((path) => /note/i.test(path))).toEqual(["NOTE", "copy/._Note", "copy/Note"]);
  });

  it("fills a file system beside its shares, folders and restored copies, once, and announces changed modes", async () => {
    const saved =
      "notes/todo volumes/pods/one/file volumes/_microceph-shares:docs.meta volumes/_index/clone/one";
    const present =
      "volumes/microceph-shares/docs/file volumes/_microceph-shares:docs.meta restored-20260101-0200/a";
    const create = (paths: string): string =>
      `for f in ${paths}; do mkdir -p "$(dirname $f)"; touch $f; done`;
    shell(`rm -rf out; mkdir -p out/volumes/pods out/volumes/_index/clone fs/files`);
    shell(`(cd out; ${create(present)}); cd fs/files; ${create(saved)}`);
    shell("chmod 700 out out/volumes/pods");
    const announced: string[] = [];
    await use(async (repository) => {
      await repository.run(
        { argv: repository.restic("backup", "--tag=fs", "files") },
        { cwd: join(base, "fs") },
      );
      const snapshot = (await repository.snapshots()).find(({ tags }) => tags.includes("fs"))?.id ?? "";
      const restoring = {
        repository,
        entry: { ...entry, snapshot },
        path: undefined,
        copyName: "copy",
        resumed: {},
        // The modes are read here, because an announcement must come before the change.
        announce: (source: string, text: string) => announced.push(source, text, shell("stat -c %a out")),
      };
      const restoreAll = (): Promise<string | null> =>
        restoreFiles(
          { ...restoring, remember() {}, onMessage() {} },
          {
            cwd: join(base, "out"),
            mayCopy: false,
            target: { kind: "fs", name: "docs" },
            naming: "exact",
            writable: {},
          },
        );
      expect([await restoreAll(), await restoreAll()]).toEqual(["", null]);
      expect(listing()).toEqual([...present.split(" "), "notes/todo", "volumes/pods/one/file"].sort());
    });
    const changed =
      /: \/ \(formerly owner \S+ mode 700\), \/volumes\/pods \(formerly owner \S+ mode 700\)\.$/;
    expect(announced).toEqual(["fs:docs", expect.stringMatching(changed), "700"]);
  });

  async function measure(layout: string): Promise<unknown[]> {
    const results: unknown[] = [];
    await use((repository) => {
      const request = {
        restic: repository.restic(),
        snapshot: entry.snapshot,
        root: "/files",
        bytes: entry.bytes,
        layout,
      };
      return repository
        .run({
          name: "backup.contents:measure_stream",
          request: { ...request, pool: "data", writable: { data: mib } },
        })
        .then((result) => results.push(result));
    });
    return results;
  }

  it("counts neither holes nor further hard links towards the pool", async () => {
    const needed = expect.toSatisfy((bytes: number) => bytes >= 2 * mib && bytes <= 3 * mib);
    expect(await measure("single")).toMatchObject([{ shortage: { limit: "pool", free: mib, needed } }]);
  });

  it("counts no holes of an image in parts, where every file counts", async () => {
    const needed = expect.toSatisfy((bytes: number) => bytes >= 4 * mib && bytes <= 6 * mib);
    expect(await measure("parts")).toMatchObject([{ shortage: { needed } }]);
  });
});
