import { expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { struct, u32, u64 } from "#features/lifecycle/recovery/file-system/encoding.ts";
import type { OfflineRank } from "#features/lifecycle/recovery/file-system/offline-rank.ts";
import {
  damagedTables,
  hasUnfinishedTable,
  rebuildRank,
  replaceTables,
} from "#features/lifecycle/recovery/file-system/tables.ts";

/** A snapshot table without snapshots, in which the last created snapshot has the ID 7. */
function snapshotTable(version: bigint, lastSnap: bigint, lastDestroyed: bigint, encoding = 5): Buffer {
  const emptyMaps = Buffer.alloc(5 * 4);
  const state = struct(encoding, 3, u64(lastSnap), emptyMaps, u64(7n), u64(lastDestroyed), u64(2n));
  return Buffer.concat([u64(version), state, u32(0)]);
}

/** A rank on which `cephfs-table-tool show` fails for the given tables. */
function offlineRank(failures: Record<string, { stderr: string; signal?: string }> = {}) {
  const objects = new Map<string, Buffer>();
  const notes = new Map<string, string>();
  const keyStore = new Map<string, string>();
  const pool = {
    tool: async (_: string, [, , table = ""]: string[]) => {
      const data = failures[table];
      if (data !== undefined) throw new MicrocephError("PROGRAM_FAILED", "failed", { data });
    },
    readObject: async (name: string) => objects.get(name) ?? null,
    writeObject: async (name: string, data: Buffer) => void objects.set(name, data),
    readNote: async (name: string) => notes.get(name) ?? null,
    writeNote: async (name: string, value: string) => void notes.set(name, value),
    readMonitorKey: async (key: string) => keyStore.get(key),
    writeMonitorKey: async (key: string, value: string) => void keyStore.set(key, value),
  };
  const rank = {
    pool,
    read: async () => ({ id: 1, name: "shares", ranks: [0] }),
    confirm: async () => undefined,
    recoverDirectories: async () => void objects.set("mds_snaptable", snapshotTable(1n, 7n, 7n)),
  };
  return { objects, notes, keyStore, rank: rank as unknown as OfflineRank };
}

it("takes a table for damaged only if the tool says that it is corrupt or missing", async () => {
  const { rank } = offlineRank({
    inode: { stderr: "error reading table object mds0_inotable: (2) No such file or directory" },
    session: { stderr: "", signal: "SIGSEGV" },
    snap: { stderr: "load_and_dump: table mds_snaptable is corrupt" },
  });
  expect(await damagedTables(rank)).toEqual(["inode", "snap"]);
  const unreachable = { stderr: "error reading table object mds0_inotable: (110) Connection timed out" };
  await expect(damagedTables(offlineRank({ inode: unreachable }).rank)).rejects.toThrow("failed");
});

it("accepts the pointer that it has written", async () => {
  const { objects, rank } = offlineRank();
  objects.set("400.00000000", Buffer.alloc(22));
  expect(await damagedTables(rank)).toEqual(["pointer"]);
  await replaceTables(rank, ["pointer"]);
  expect(await damagedTables(rank)).toEqual([]);
});

it("gives each new inode table a higher version and higher numbers, until the rank's range is used up", async () => {
  const { objects, rank } = offlineRank();
  let last = { version: 0n, start: 1n << 40n };
  for (let repairs = 0; repairs < 31; repairs++) {
    await replaceTables(rank, ["inode"]);
    const table = objects.get("mds0_inotable") ?? Buffer.alloc(0);
    const next = { version: table.readBigUInt64LE(0), start: table.readBigUInt64LE(18) };
    expect(next.version - last.version).toBeGreaterThan(10n ** 12n);
    expect(next.start - last.start).toBeGreaterThan(10n ** 10n);
    expect(next.start + table.readBigUInt64LE(26)).toBe(2n << 40n);
    last = next;
  }
  await expect(replaceTables(rank, ["inode"])).rejects.toMatchObject({ code: "FILE_SYSTEM_DAMAGED" });
});

it("still lists a snapshot table whose rebuild was interrupted, although the table is readable", async () => {
  const { rank } = offlineRank();
  const killed = { ...rank, recoverDirectories: () => Promise.reject(new Error("killed")) };
  await expect(replaceTables(killed as unknown as OfflineRank, ["snap"])).rejects.toThrow("killed");
  expect([await hasUnfinishedTable(rank.pool), await damagedTables(rank)]).toEqual([true, ["snap"]]);
  await replaceTables(rank, ["snap"]);
  expect([await hasUnfinishedTable(rank.pool), await damagedTables(rank)]).toEqual([false, []]);
});

it("raises the sequence of a rebuilt snapshot table above that of recently removed snapshots", async () => {
  const { objects, rank } = offlineRank();
  await replaceTables(rank, ["snap"]);
  expect(objects.get("mds_snaptable")).toEqual(snapshotTable(1n << 40n, 1007n, 1007n));
});

it("does not edit a snapshot table with an unknown encoding, and keeps the rank offline", async () => {
  const { objects, rank } = offlineRank();
  rank.recoverDirectories = async () => void objects.set("mds_snaptable", snapshotTable(1n, 7n, 7n, 6));
  await expect(replaceTables(rank, ["snap"])).rejects.toMatchObject({ code: "RECOVERY_REFUSED" });
  expect(objects.get("mds_snaptable")).toEqual(snapshotTable(1n, 7n, 7n, 6));
  expect(await hasUnfinishedTable(rank.pool)).toBe(true);
});

const firstFreeInode = (objects: Map<string, Buffer>): bigint =>
  objects.get("mds0_inotable")?.readBigUInt64LE(18) ?? 0n;

it.each(["notes", "keyStore"] as const)("issues no inode number twice after losing the %s", async (lost) => {
  const { objects, rank, ...records } = offlineRank();
  await replaceTables(rank, ["inode"]);
  const earlier = firstFreeInode(objects);
  objects.clear();
  records[lost].clear();
  await replaceTables(rank, ["inode"]);
  expect(firstFreeInode(objects)).toBeGreaterThan(earlier);
});

it("skips the inode numbers and snapshot IDs that a journal may hold before it discards the journal", async () => {
  const { objects, rank } = offlineRank();
  await replaceTables(rank, ["inode"]);
  const earlier = firstFreeInode(objects);
  let atDiscard = new Map<string, Buffer>();
  rank.discardJournal = async () => {
    atDiscard = new Map(objects);
  };
  await rebuildRank(rank);
  expect(firstFreeInode(atDiscard)).toBeGreaterThan(earlier);
  expect(atDiscard.get("mds_snaptable")).toEqual(snapshotTable(2n << 40n, 1007n, 1007n));
});
