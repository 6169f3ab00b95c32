import { expect, it } from "vitest";
import { MicrocephError } from "../../../../../src/errors/microceph-error.ts";
import type { OfflineRank } from "../../../../../src/features/lifecycle/recovery/file-system/offline-rank.ts";
import {
  damagedTables,
  hasUnfinishedTable,
  replaceTables,
} from "../../../../../src/features/lifecycle/recovery/file-system/tables.ts";

/** A rank on which `cephfs-table-tool show` fails for the given tables. */
function offlineRank(failures: Record<string, { stderr: string; signal?: string }> = {}) {
  const objects = new Map<string, Buffer>();
  const notes = new Map<string, string>();
  const pool = {
    tool: async (_: string, [, , table = ""]: string[]) => {
      const data = failures[table];
      if (data !== undefined) throw new MicrocephError("PROGRAM_FAILED", "failed", { data });
    },
    readObject: async (name: string) => objects.get(name) ?? null,
    writeObject: async (name: string, data: Buffer) => void objects.set(name, data),
    readNote: async (name: string) => notes.get(name) ?? null,
    writeNote: async (name: string, value: string) => void notes.set(name, value),
  };
  const rank = {
    pool,
    read: async () => ({ id: 1, name: "shares", ranks: [0] }),
    confirm: async () => undefined,
    recoverDirectories: async () => void objects.set("mds_snaptable", Buffer.alloc(70)),
  };
  return { objects, rank: rank as unknown as OfflineRank };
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
