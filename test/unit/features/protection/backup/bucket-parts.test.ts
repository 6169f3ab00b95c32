// Backs up a bucket in the layout `parts` with real restic and FUSE. test/long/backup-parts.test.ts has the real gateway.
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Catalog, Entry } from "#features/protection/backup/catalog.ts";
import { verifyBackup } from "#features/protection/backup/checking/verify-backup.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import { hasCrashed } from "#features/protection/backup/restic/restic-errors.ts";
import {
  locateEntry,
  recordingLoss,
  storedRequest,
} from "#features/protection/backup/restoring/restore-damage.ts";
import type { Checkpoint } from "#features/protection/backup/restoring/restoring.ts";
import { makeBackup } from "#features/protection/backup/saving/make-backup.ts";
import { bucketSaver } from "#features/protection/backup/saving/save-bucket.ts";
import type { Json } from "#ids/json.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { FakeS3 } from "#test/support/fake-s3.ts";
import { damageAndRepair } from "#test/support/repaired-repository.ts";

const mib = 1024 ** 2;
const canRun = isInstalled("restic") && existsSync("/dev/fuse") && process.getuid?.() === 0;
const definition = {
  kind: "bucket",
  name: "docs",
  tenant: "",
  owner: { name: "app", metadata: null },
  versioning: false,
  quotaBytes: null,
  quotaObjects: null,
} as const;

describe.skipIf(!canRun)("a bucket in the layout parts", { timeout: 120_000 }, () => {
  let s3: FakeS3;
  let access: Record<string, Json>;
  let base: string;
  let reads: string[];
  /** The number of backups in which a stand-in for restic crashes, because the real crash is a race. */
  let crashes: number;
  let onRead: FakeS3["intercept"];

  function use<T>(
    work: (repository: Repository) => Promise<T>,
    { signal } = new AbortController(),
  ): Promise<T> {
    const location = { kind: "directory", url: join(base, "repository") } as const;
    const options = { location, secrets: { passphrase: "secret" }, directory: join(base, "state"), signal };
    return Repository.use(options, work);
  }
  const sh = async (script: string): Promise<string> => {
    const env = { RESTIC_PASSWORD: "secret", RESTIC_REPOSITORY: join(base, "repository") };
    return (await execa("sh", ["-ec", script], { cwd: base, env: { ...env, RESTIC_CACHE_DIR: base } }))
      .stdout;
  };

  async function backUp(
    stageBytes = 2 ** 30,
    stop = new AbortController(),
    wrongSnapshot?: string,
  ): Promise<Catalog> {
    reads = [];
    const saveBucket = bucketSaver({
      layout: "parts",
      hasReader: false,
      access: async (withReader) => ({
        ...access,
        ...(withReader && { reader: { ...access, access_key: "reader" } }),
      }),
    });
    const restic = ["sh", "-c", "{ seq 20; echo 'panic: runtime error'; echo 'goroutine 1'; } >&2; exit 2"];
    const save: typeof saveBucket = async (saving) => {
      const earlierReads = reads.length;
      try {
        return await saveBucket(crashes-- > 0 ? { ...saving, restic } : saving);
      } catch (error) {
        // The real restic sometimes crashes after a failed read. The next attempt must then repeat these reads.
        if (hasCrashed(error)) reads.length = earlierReads;
        throw error;
      }
    };
    const sources = [{ source: "bucket:docs", definition, layout: "parts", save } as const];
    const work = (repository: Repository) =>
      makeBackup({
        repository,
        host: "ours",
        clusterName: "home",
        keep: "1d",
        layout: "parts",
        inventory: async () => ({ sources, users: [], s3Users: [], failures: [] }),
        resumed: null,
        dueSince: null,
        wrongSnapshot,
        stageBytes,
        onCatalog() {},
        remember() {},
        report() {},
        async confirm() {},
        now: Date.now,
        signal: stop.signal,
      });
    return (await use(work, stop)).catalog;
  }

  /** Restores into an empty bucket, and returns that bucket. */
  async function restore({ entries }: Catalog, request: Record<string, Json> = {}) {
    const original = s3.objects;
    const memory: Checkpoint = {};
    s3.objects = new Map();
    try {
      await use(async (repository) => {
        const restoring = {
          repository,
          ...(await locateEntry(repository, entries[0] as Entry, await repository.snapshots())),
          remember: (change: Checkpoint) => void Object.assign(memory, change),
          onMessage() {},
        };
        const all = { ...storedRequest(restoring), ...access, offset: 0, key: null, ...request };
        await repository.run(
          { name: "backup.bucket_parts:restore_bucket", request: all },
          { onMessage: recordingLoss(restoring) },
        );
      });
      return { objects: s3.objects, loss: memory.loss };
    } finally {
      s3.objects = original;
    }
  }

  /** The keys whose contents differ between the bucket and its restored copy. */
  async function differences(catalog: Catalog): Promise<string[]> {
    const { objects } = await restore(catalog);
    const keys = new Set([...objects.keys(), ...s3.objects.keys()]);
    return [...keys].filter((key) => !objects.get(key)?.equals(s3.objects.get(key) ?? Buffer.from("absent")));
  }

  beforeEach(async () => {
    base = await mkdtemp(join(tmpdir(), "bucket-parts-"));
    crashes = 0;
    s3 = new FakeS3();
    access = await s3.start();
    onRead = () => false;
    s3.intercept = (key, request, response) => {
      if (key === "" || request.method !== "GET") return false;
      reads.push(key);
      return onRead(key, request, response);
    };
    for (let index = 0; index < 40; index++) s3.objects.set(`key${index}`, randomBytes(20_000));
    await createCheapRepository(join(base, "repository"), "secret");
  }, 60_000);
  afterEach(async () => {
    s3.stop();
    await rm(base, { recursive: true, force: true });
  });

  it("reads only what has changed, and each backup restores by itself", async () => {
    for (const key of ["a", "a/b", "../up", "dir/", "100% Grüße\n", `${"ü".repeat(500)}/long`])
      s3.objects.set(key, Buffer.from(key === "dir/" ? "" : key));
    expect(await backUp()).toMatchObject({ v: 2, failures: [] });
    s3.objects.set("key1", randomBytes(20_000)).set("new", randomBytes(5)).delete("key2");
    const catalog = await backUp();
    expect(reads.sort()).toEqual(["key1", "new"]);
    await sh("restic forget --tag bucket:docs --group-by '' --keep-last 1 --prune");
    expect(await differences(catalog)).toEqual([]);
    expect(
      await use((repository) => verifyBackup({ repository, host: "ours", part: "all", report() {} })),
    ).toMatchObject({ samples: 1 });

    const one = await restore(catalog, { key: "a/b", new_key: "copy" });
    expect([...one.objects]).toEqual([["copy", Buffer.from("a/b")]]);
    await expect(restore(catalog, { key: "key2" })).rejects.toThrow("does not contain key2");
    const hasObject = (path: string) =>
      use((repository) => {
        const [stored] = catalog.entries.map((entry) => storedRequest({ repository, entry }));
        return repository.run({ name: "backup.bucket_parts:has_object", request: { ...stored, path } });
      });
    expect([await hasObject("a/b"), await hasObject("key2")]).toEqual([true, false]);
    const withoutMount = ["sh", "-c", '[ "$1" != mount ] && exec restic --json --no-lock "$@"', "-"];
    const rest = (await restore(catalog, { offset: 44 })).objects;
    expect(rest.size).toBe(s3.objects.size - 44);
    expect((await restore(catalog, { offset: 44, restic: withoutMount })).objects).toEqual(rest);

    await mkdir(join(base, "out"));
    await sh("cd out; restic dump latest --tag bucket:docs /objects | tar -xO | tar -xi key1");
    expect(await readFile(join(base, "out/key1"))).toEqual(s3.objects.get("key1"));
    const path = "$(restic find --tag bucket:docs '*up.tar' | grep ^/objects)";
    expect(await sh(`restic dump latest --tag bucket:docs "${path}" | tar -xOP`)).toBe("../up");
  });

  it("does not take an object that changed after the listing for the listed version", async () => {
    const listed = new Map(s3.objects);
    onRead = () => {
      s3.objects.set("key1", randomBytes(20_000)).delete("key2");
      onRead = () => false;
      return false;
    };
    const first = await backUp();
    expect([first.failures, await differences(first)]).toEqual([[], []]);
    s3.objects = listed;
    const second = await backUp();
    expect(reads.sort()).toEqual(["key1", "key2"]);
    expect(await differences(second)).toEqual([]);
    await backUp(undefined, undefined, second.entries[0]?.snapshot);
    expect(reads).toHaveLength(40);
  });

  it("runs restic again after a crash, but not forever", async () => {
    crashes = 6;
    expect((await backUp()).failures).toEqual([
      { source: "bucket:docs", error: "restic has crashed: panic: runtime error" },
    ]);
    expect(crashes).toBe(1);
    expect(await backUp()).toMatchObject({ failures: [], entries: [{ source: "bucket:docs" }] });
    expect(reads).toHaveLength(s3.objects.size);
  });

  it("reads a denied and a replaced object again, and lists an object that stays unreadable", async () => {
    s3.objects.set("large", randomBytes(17 * mib));
    let isReplaced = false;
    onRead = (key, { headers }, response) => {
      if (headers.range !== undefined && !isReplaced) s3.objects.set("large", randomBytes(17 * mib));
      isReplaced ||= headers.range !== undefined;
      if (key === "key1" && !headers.authorization?.includes("=reader/"))
        return !!response.writeHead(403).end();
      return key === "key2" && !!response.writeHead(404).end("<Code>NoSuchKey</Code>");
    };
    const catalog = await backUp();
    expect(catalog.entries[0]?.unreadable).toEqual([
      { path: "key2", error: expect.stringContaining("cannot find its data") },
    ]);
    expect(catalog.failures).toMatchObject([{ source: "bucket:docs" }]);
    expect(reads.filter((key) => key === "key3")).toHaveLength(1);
    expect(await differences(catalog)).toEqual(["key2"]);
  });

  it("keeps its finished stages when it is stopped during a read that hangs, and leaves no lock", async () => {
    const stop = new AbortController();
    onRead = () => {
      if (reads.length === 30) stop.abort();
      return reads.length >= 30;
    };
    await expect(backUp(200_000, stop)).rejects.toThrow();
    expect(await sh("restic list locks --no-lock")).toBe("");
    onRead = () => false;
    const catalog = await backUp(200_000);
    expect(reads.length).toBeLessThan(20);
    expect([catalog.stages, await differences(catalog)]).toEqual([undefined, []]);
  });

  it("loses only the damaged objects after a repair, and names them", async () => {
    s3.objects.set("films/large", randomBytes(9 * mib));
    const catalog = await backUp();
    const chunksOf = async (name: string): Promise<string[]> => {
      const [{ matches }] = JSON.parse(await sh(`restic find --json --tag bucket:docs '*-${name}.tar'`));
      const directory = matches[0].path.replace(/\/[^/]*$/, "");
      const { nodes } = JSON.parse(await sh(`restic cat tree ${catalog.entries[0]?.snapshot}:${directory}`));
      return nodes.find((node: { name: string }) => node.name.endsWith(`-${name}.tar`)).content;
    };
    const lost = [(await chunksOf("films=2Flarge"))[1] ?? "", ...(await chunksOf("key7"))];
    await damageAndRepair(join(base, "repository"), lost, (...args) => sh(`restic ${args.join(" ")}`));
    expect((await differences(catalog)).sort()).toEqual(["films/large", "key7"]);
    expect((await restore(catalog)).loss).toMatch(/films\/large.*key7|key7.*films\/large/);
    await expect(restore(catalog, { key: "key7", new_key: "copy" })).rejects.toThrow(
      "no intact copy of key7",
    );
    expect(await differences(await backUp())).toEqual([]);
  });
});
