import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { guardAgainstDeletedPools } from "#features/protection/backup/sources/deleted-pools.ts";

function cluster() {
  const records = mkdtempSync(join(tmpdir(), "deleted-pools-"));
  onTestFinished(() => rmSync(records, { recursive: true }));
  const pools = ["cephfs", "cephfs", "rbd"].map((application, index) => ({
    pool: index + 1,
    pool_name: `p${index + 1}`,
    application_metadata: { [application]: {} },
  }));
  const ceph = { run: async () => structuredClone({ fsid: "f", pool_max: 3, pools }) };
  /** Returns the pools with which the backup had to compare the files. */
  const backUp = async (root: string, work: () => unknown = () => ({})): Promise<string[] | null> => {
    let scanned: string[] | null = null;
    const directory = { ceph, fs: "shares", root, records, signal: new AbortController().signal };
    await guardAgainstDeletedPools(directory, async (names) => {
      scanned = names;
      return { path: "/files", samples: [], ...(work() as object) };
    });
    return scanned;
  };
  return { pools, backUp };
}

it("scans a directory once after each deletion of a pool, and always once a file was lost", async () => {
  const { pools, backUp } = cluster();
  expect(await backUp("/a")).toBeNull();
  pools.pop();
  expect([await backUp("/a"), await backUp("/a")]).toEqual([["p1", "p2"], null]);
  pools.pop();
  expect([await backUp("/a"), await backUp("/a")]).toEqual([["p1"], null]);
  await backUp("/b", () => ({ unreadable: [{ path: "file", error: "lost" }] }));
  expect([await backUp("/a"), await backUp("/b")]).toEqual([["p1"], ["p1"]]);
});

it("fails a backup during which a pool of CephFS was deleted, but not any other pool", async () => {
  const { pools, backUp } = cluster();
  await backUp("/a", () => void pools.pop());
  await expect(backUp("/a", () => void pools.pop())).rejects.toThrow("the pool p2 was deleted during");
});
