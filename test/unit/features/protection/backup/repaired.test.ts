// Restores from a real repository, before and after restic has repaired it. A file stands in for an RBD image.

import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Entry } from "#features/protection/backup/catalog.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import type { Snapshot } from "#features/protection/backup/restic/tags.ts";
import {
  locateEntry,
  recordingLoss,
  storedRequest,
} from "#features/protection/backup/restoring/restore-damage.ts";
import { restoreFiles } from "#features/protection/backup/restoring/restore-files.ts";
import type { Checkpoint } from "#features/protection/backup/restoring/restoring.ts";
import { checksumFile, saveChecksums, withFileSizes } from "#features/protection/backup/saving/checksums.ts";
import { type BackupSource, makeBackup } from "#features/protection/backup/saving/make-backup.ts";
import { expiredSnapshots } from "#features/protection/backup/saving/retention.ts";
import type { Json } from "#ids/json.ts";
import { isInstalled } from "#process/is-installed.ts";
import { nestedTask } from "#python/task.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { FakeS3 } from "#test/support/fake-s3.ts";
import { damageAndRepair } from "#test/support/repaired-repository.ts";

const mib = 1024 ** 2;
const { signal } = new AbortController();
const canMount = existsSync("/dev/fuse") && isInstalled("fusermount3") && process.getuid?.() === 0;
const fakeCeph = `
import os
class Fake:
    def __init__(self, *arguments, **options): pass
    def __enter__(self): return self
    def __exit__(self, *error): pass
    def __getattr__(self, name): return lambda *arguments: self
    def list(self, pool): return ["image"]
    def features(self): return 0
    def metadata_list(self): return [("key", open("offset").read())] if os.path.exists("offset") else []
    def metadata_set(self, key, value): open("offset", "w").write(value)
    def resize(self, size): open("image", "ab").truncate(size)
    def write(self, data, offset): os.pwrite(os.open("image", os.O_WRONLY), data, offset)
Rados = RBD = Image = Fake
RBD_FEATURE_EXCLUSIVE_LOCK = 1
`;

/** What the repository has beside the repaired snapshot. Earlier versions stored no checksums. */
type Remains = "checksums" | "original" | "nothing";

describe.skipIf(!isInstalled("restic"))("a restore that verifies", { timeout: 120_000 }, () => {
  const disk = Buffer.concat([randomBytes(14 * mib), Buffer.alloc(4 * mib), randomBytes(14 * mib + 512)]);
  const objects = new Map(
    Array.from({ length: 120 }, (_, index) => [`key${100 + index}`, randomBytes(150_000)]),
  );
  const s3 = new FakeS3();
  let access: Record<string, Json>;
  let base: string;
  let entries: Entry[];
  let snapshots: readonly Snapshot[];

  function use<T>(work: (repository: Repository) => Promise<T>): Promise<T> {
    const location = { kind: "directory", url: join(base, "repository") } as const;
    return Repository.use(
      { location, secrets: { passphrase: "secret" }, directory: join(base, "state"), signal },
      work,
    );
  }
  const restic = async (...args: string[]): Promise<string> =>
    (
      await execa("restic", ["--no-cache", "-r", "repository", ...args], {
        cwd: base,
        env: { RESTIC_PASSWORD: "secret" },
      })
    ).stdout;

  function stream(
    name: string,
    definition: Entry["definition"],
    task: string,
    request: Record<string, Json>,
  ): BackupSource {
    return {
      source: name,
      definition,
      save: async (saving) => {
        const { argv, env } = nestedTask({
          name: task,
          request: { ...request, checksum_file: checksumFile(saving) },
        });
        const command = [...saving.restic, "--stdin-filename=data", "--stdin-from-command", "--", ...argv];
        await saving.repository.run({ argv: command, env }, { onMessage: saving.onMessage, cwd: base });
        await saveChecksums(saving);
        return { path: "/data", samples: [] };
      },
    };
  }

  /** Restores into the directory `out`, and returns what the restore has stored. */
  function restore(
    source: string,
    remains: Remains,
    request: Record<string, Json> = {},
  ): Promise<Checkpoint> {
    const entry = entries.find((one) => one.source === source) as Entry;
    const visible = snapshots.filter(({ id, tags }) => {
      if (id === entry.snapshot) return remains === "original";
      return remains === "checksums" || !tags.join().includes("checksums:");
    });
    const memory: Checkpoint = {};
    const cwd = join(base, "out");
    return use(async (repository) => {
      const restoring = {
        repository,
        ...(await locateEntry(repository, entry, visible)),
        path: undefined,
        copyName: "copy",
        resumed: {},
        remember: (change: Checkpoint) => void Object.assign(memory, change),
        announce() {},
        onMessage() {},
      };
      if (source === "files") {
        const target = { kind: "share", name: "docs" } as const;
        await restoreFiles(restoring, { cwd, mayCopy: true, target, naming: "exact", writable: {} });
        return memory;
      }
      const image = {
        conf: "",
        keyring: "",
        pool: "",
        namespace: "",
        name: "image",
        progress_key: "key",
        metadata: {},
      };
      const all = { ...storedRequest(restoring), ...access, ...image, offset: 0, key: null, ...request };
      const task = {
        name: `backup.${source}:import_${source}`,
        request: all,
        env: { PYTHONPATH: `${base}/fakes` },
      };
      await repository.run(task, { cwd, onMessage: recordingLoss(restoring) });
      return memory;
    });
  }
  async function clear(): Promise<void> {
    s3.objects.clear();
    await rm(join(base, "out"), { recursive: true, force: true });
    await mkdir(join(base, "out"));
  }
  const listing = async (): Promise<string[]> =>
    (await readdir(join(base, "out"), { recursive: true })).sort();
  const areObjectsRight = (): boolean =>
    [...s3.objects].every(([key, data]) => objects.get(key)?.equals(data));

  beforeAll(async () => {
    base = await mkdtemp(join(tmpdir(), "repaired-"));
    for (const name of ["fakes", "files/sub"]) await mkdir(join(base, name), { recursive: true });
    for (const name of ["rbd", "rados"]) await writeFile(join(base, `fakes/${name}.py`), fakeCeph);
    await writeFile(join(base, "disk"), disk);
    await writeFile(join(base, "files/big"), randomBytes(9 * mib));
    await writeFile(join(base, "files/sub/note"), "intact");
    await writeFile(Buffer.from(`${base}/files/sub/latin\xe4`, "latin1"), "intact too");
    s3.objects = new Map(objects);
    access = await s3.start();
    const owner = { name: "app", metadata: null };
    const bucket = {
      name: "docs",
      tenant: "",
      owner,
      versioning: false,
      quotaBytes: null,
      quotaObjects: null,
    };
    const sources = [
      stream("image", { kind: "image", pool: "", namespace: "", name: "" }, "backup.image:export_image", {
        from: ["cat", "disk"],
        path: "/",
        result_file: "/dev/null",
      }),
      stream("bucket", { kind: "bucket", ...bucket }, "backup.bucket:export_bucket", {
        ...access,
        path: "/",
        result_file: "result",
      }),
      withFileSizes({
        source: "files",
        definition: { kind: "fs", name: "docs" },
        save: async ({ repository, restic, onMessage }) => {
          await repository.run({ argv: [...restic, "files"] }, { cwd: base, onMessage });
          return { path: "/files", samples: [] };
        },
      }),
    ];
    await use(async (repository) => {
      await createCheapRepository(repository.url, "secret");
      const { catalog } = await makeBackup({
        repository,
        host: "ours",
        clusterName: "home",
        keep: "1d",
        inventory: async () => ({ sources, users: [], s3Users: [], failures: [] }),
        resumed: null,
        dueSince: null,
        layout: "single",
        stageBytes: 2 ** 30,
        onCatalog() {},
        remember() {},
        report() {},
        async confirm() {},
        now: Date.now,
        signal,
      });
      expect(catalog.failures).toEqual([]);
      entries = catalog.entries;
      snapshots = await repository.snapshots();
    });
  }, 120_000);
  afterAll(async () => {
    s3.stop();
    await rm(base, { recursive: true, force: true });
  });

  it("keeps the checksums of a source for as long as a catalog uses the source", () => {
    const identity = entries[0]?.identity;
    const later = {
      id: "later",
      time: Date.now(),
      host: "ours",
      tags: ["catalog", "number:99", "run:later"],
    };
    const history = {
      host: "ours",
      snapshots: [...snapshots, later],
      newest: null,
      copies: entries.slice(0, 1),
      merged: [later.id],
    };
    const expired = expiredSnapshots(history, { keep: "1d", now: Infinity });
    const kept = snapshots.filter((one) => !expired.includes(one)).flatMap(({ tags }) => tags);
    expect(kept.filter((tag) => tag.includes("identity:"))).toEqual([identity, `checksums:${identity}`]);
  });

  it("continues an image and a bucket at the stored offset", async () => {
    await clear();
    await writeFile(join(base, "out/image"), Buffer.alloc(disk.length));
    await writeFile(join(base, "out/offset"), String(20 * mib));
    const withoutDump = 'case "$1" in dump) exit 1 ;; esac; exec restic --json --no-lock "$@"';
    await restore("image", "original", canMount ? { restic: ["sh", "-c", withoutDump, "-"] } : {});
    expect((await readFile(join(base, "out/image"))).equals(Buffer.from(disk).fill(0, 0, 20 * mib))).toBe(
      true,
    );
    await restore("bucket", "original", { offset: 118 * (1536 + 150_016) });
    expect([[...s3.objects.keys()].sort(), areObjectsRight()]).toEqual([["key218", "key219"], true]);
  });

  it("restores one object", async () => {
    await clear();
    await restore("bucket", "original", { key: "key105", new_key: "copy/key105" });
    expect([...s3.objects]).toEqual([["copy/key105", objects.get("key105")]]);
    await expect(restore("bucket", "original", { key: "key105x" })).rejects.toThrow(
      "does not contain key105x",
    );
  });

  it("knows from the checksums whether the archive has an object", async () => {
    const checksums = snapshots.filter(({ tags }) =>
      tags.includes(`checksums:${entries.find(({ source }) => source === "bucket")?.identity}`),
    );
    const hasObject = (path: string) =>
      use((repository) =>
        repository.run({
          name: "backup.bucket_parts:has_object",
          request: {
            restic: repository.restic(),
            layout: "single",
            checksums: checksums.map(({ id }) => id),
            path,
          },
        }),
      );
    expect([await hasObject("key105"), await hasObject("key105x")]).toEqual([true, false]);
  });

  describe("after a repair", () => {
    beforeAll(async () => {
      const lost: string[] = [];
      for (const { source, snapshot } of entries) {
        const tree = `${snapshot}:/${source === "files" ? "files" : ""}`;
        const chunks: string[] = JSON.parse(await restic("cat", "tree", tree)).nodes[0].content;
        lost.push(chunks[1] ?? "", (source === "image" && chunks.at(-2)) || "");
      }
      await damageAndRepair(join(base, "repository"), lost, restic);
      snapshots = await use((repository) => repository.snapshots());
    }, 120_000);

    it.each([
      ["checksums", 2],
      ["original", 1],
    ] as const)(
      "puts an image's data at its true offsets by the %s, and names the rest",
      async (remains, count) => {
        await clear();
        const { loss = "" } = await restore("image", remains);
        const ranges = [...loss.matchAll(/bytes (\d+) to (\d+)/g)];
        const expected = Buffer.from(disk);
        for (const [, first, last] of ranges) expected.fill(0, Number(first), Number(last) + 1);
        expect(ranges).toHaveLength(count);
        expect((await readFile(join(base, "out/image"))).equals(expected)).toBe(true);
      },
    );

    it("refuses an image whose offsets are unknown", async () => {
      await clear();
      await expect(restore("image", "nothing")).rejects.toThrow("at unknown offsets");
    });

    it.each(["checksums", "original"] as const)(
      "restores only whole objects, with %s to compare",
      async (remains) => {
        await clear();
        const { loss } = await restore("bucket", remains);
        const missing = [...objects.keys()].filter((key) => !s3.objects.has(key));
        expect([areObjectsRight(), s3.objects.has("key219"), missing.length > 0]).toEqual([true, true, true]);
        if (remains !== "checksums") expect(loss).toMatch(/the objects between key\d+ and key\d+/);
        else
          expect(
            await readFile(
              join(base, `state/lost-${entries.find((one) => one.source === "bucket")?.snapshot}.txt`),
              "utf8",
            ),
          ).toBe(`${missing.join("\n")}\n`);
      },
    );

    it("keeps objects that it cannot verify away from their original keys", async () => {
      await clear();
      expect((await restore("bucket", "nothing")).loss).toContain("any object may be missing or wrong");
      expect(s3.objects.get("unverified/key219")).toEqual(objects.get("key219"));
      expect([...s3.objects.keys()].filter((key) => objects.has(key))).toEqual([]);
    });

    it.each(["checksums", "original"] as const)("finds a shortened file by the %s", async (remains) => {
      await clear();
      expect((await restore("files", remains)).loss).toContain("have lost data: big. ");
      expect(await listing()).toEqual(["big.microceph-damaged", "sub", "sub/latin\ufffd", "sub/note"]);
    });

    it("keeps files that it cannot verify away from their original paths", async () => {
      await clear();
      expect(await restore("files", "nothing")).toEqual({
        directory: "copy-unverified",
        loss: expect.stringContaining("any file"),
      });
      expect(await readdir(join(base, "out"))).toEqual(["copy-unverified"]);
    });

    it("keeps the files of a copy that has failed, and continues with them", async () => {
      await clear();
      await writeFile(join(base, "out/newer"), "");
      const all = snapshots;
      snapshots = all.filter(({ tags }) => !tags.includes("repaired"));
      await expect(restore("files", "original")).rejects.toThrow();
      snapshots = all;
      expect((await listing()).filter((path) => path.endsWith("/partial/files/sub"))).toHaveLength(1);
      await restore("files", "checksums");
      expect(await readdir(join(base, "out"))).toEqual(["copy", "newer"]);
    });
  });
});
