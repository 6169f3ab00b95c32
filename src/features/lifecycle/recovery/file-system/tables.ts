// Replaces damaged tables of a rank so that its journal can still be replayed.
//
// `cephfs-table-tool reset` cannot do that. It writes the version 0 or 1, and a metadata server aborts when the next
// change of a table in the journal does not follow the table's version (src/mds/journal.cc). The server skips the changes
// that are older than the table, and replays everything else. The tables are therefore written with a version that is
// higher than any in the journal.
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { struct, structHeaderBytes, u32, u64 } from "./encoding.ts";
import { printed } from "./journals.ts";
import { callMs, type MetadataPool } from "./metadata-pool.ts";
import type { OfflineRank } from "./offline-rank.ts";
import { restoreAdvice, type Table } from "./repair-steps.ts";

const objects = {
  pointer: "400.00000000",
  inode: "mds0_inotable",
  session: "mds0_sessionmap",
  snap: "mds_snaptable",
} as const satisfies Record<Table, string>;

/**
 * Each repair of tables or of the journal starts a new generation. A generation uses higher table versions and inode
 * numbers than any earlier generation.
 *
 * The highest number in use cannot be derived from the directories, because the journal, the sessions and
 * the purge queue hold numbers too. A generation has 34 billion inode numbers.
 */
const perGeneration = { versions: 1n << 40n, inodes: 1n << 35n };
const rankInodes = { start: 1n << 40n, end: 2n << 40n };
/** Removing a snapshot uses up an ID, of which the directories keep no record that `scan_links` reads. */
const skippedSnapshotIds = 1000n;
/** In this version of SnapServer's encoding, `last_snap` is the first field, and `last_destroyed` is the last but one. */
const snapshotEncoding = 5;
const journalInodes = [0x200n, 0x300n] as const;

const generationNote = "generation";
/** Names the table whose replacement has begun and not ended. Such a table looks intact. */
const unfinishedNote = "unfinished";

const journalPointer = (inode: bigint): Buffer => struct(1, 1, u64(inode), u64(0n));

/** The rank must not start while this is true. */
export async function hasUnfinishedTable(pool: MetadataPool): Promise<boolean> {
  return (await pool.readNote(unfinishedNote)) === "snap";
}

/** Returns none for a file system with several ranks, which is not repaired offline. */
export async function damagedTables({ pool, read }: OfflineRank): Promise<Table[]> {
  const { id, ranks } = await read();
  if (ranks.length > 1) return [];
  const isUnreadable = async (table: Table): Promise<boolean> => {
    try {
      await pool.tool("cephfs-table-tool", [`${id}:0`, "show", table], callMs);
      return false;
    } catch (error) {
      if (printed(error, /table \S+ is corrupt|error reading (?:table object|header on) .*\(2\)/))
        return true;
      // A metadata server that crashes on a table does not mark the rank as damaged, so the damage is elsewhere.
      if (hasCrashed(error)) return false;
      throw error;
    }
  };
  // A metadata server creates a missing pointer by itself.
  const pointer = await pool.readObject(objects.pointer);
  const isPointerValid =
    pointer === null ||
    journalInodes.some((inode) => pointer.subarray(0, -8).equals(journalPointer(inode).subarray(0, -8)));
  const isDamaged: [Table, boolean][] = [
    ["pointer", !isPointerValid],
    ["inode", await isUnreadable("inode")],
    ["session", await isUnreadable("session")],
    ["snap", (await hasUnfinishedTable(pool)) || (await isUnreadable("snap"))],
  ];
  return isDamaged.flatMap(([table, damaged]) => (damaged ? [table] : []));
}

function hasCrashed(error: unknown): boolean {
  if (!isMicrocephError(error, "PROGRAM_FAILED")) return false;
  const { signal } = error.data as { signal?: string };
  return signal === "SIGABRT" || signal === "SIGSEGV";
}

/** After an interruption, `damagedTables` still lists each table that was not replaced completely. */
export async function replaceTables(rank: OfflineRank, tables: readonly Table[]): Promise<void> {
  const { pool } = rank;
  const write = async (table: Table, ...parts: Buffer[]): Promise<void> => {
    await rank.confirm();
    await pool.writeObject(objects[table], Buffer.concat(parts));
  };
  await rank.confirm();
  const { id, name } = await rank.read();
  // One lost placement group can take both the note and the inode table, and rebuilt monitors can lack the key.
  const generationKey = `microceph/table-generation/${id}`;
  const recorded = [await pool.readNote(generationNote), await pool.readMonitorKey(generationKey)];
  const generation = BigInt(Math.max(...recorded.map((value) => Number(value ?? 0)))) + 1n;
  const version = u64(generation * perGeneration.versions);
  const firstFree = rankInodes.start + generation * perGeneration.inodes;
  if (firstFree >= rankInodes.end) {
    const text = `the tables of ${name} have been replaced so often that no unused inode numbers are left`;
    throw new MicrocephError("FILE_SYSTEM_DAMAGED", text, { hint: restoreAdvice(name) });
  }
  await pool.writeMonitorKey(generationKey, `${generation}`);
  await pool.writeNote(generationNote, `${generation}`);

  if (tables.includes("pointer")) await write("pointer", journalPointer(journalInodes[0]));
  // Rebuilding the snapshot table would change an intact inode table, which would then not match the journal.
  if (tables.includes("inode") || tables.includes("snap"))
    await write("inode", version, struct(2, 2, u32(1), u64(firstFree), u64(rankInodes.end - firstFree)));
  if (tables.includes("session")) {
    // `rados` of Ceph 16 cannot write a binary omap header. Without a header, a metadata server reads the version and
    // the number of sessions from the object's data, and converts that older format (SessionMap::load_legacy).
    await write("session", version, u32(0));
    await pool.rados("clearomap", objects.session);
  }
  if (tables.includes("snap")) {
    // A metadata server deletes the data of snapshots that this table does not list, so the table must be complete first.
    await pool.writeNote(unfinishedNote, "snap");
    await rank.recoverDirectories();
    const rebuilt = await pool.readObject(objects.snap);
    if (rebuilt === null)
      throw new MicrocephError("CEPH_REFUSED", "cephfs-data-scan has not written the snapshot table");
    const state = rebuilt.subarray(version.length);
    skipSnapshotIds(state);
    await write("snap", version, state);
    await pool.writeNote(unfinishedNote, "none");
  }
}

/**
 * Writes the readable part of the journal to the directories, and discards the journal. The tables are replaced first,
 * so that the inode numbers and snapshot IDs in the lost part are not used again. Ceph's own precaution is not enough:
 * it skips ten million numbers from the lowest free one, which can belong to an earlier generation (InoTable::skip_inos).
 */
export async function rebuildRank(rank: OfflineRank): Promise<void> {
  await replaceTables(rank, ["inode", "snap"]);
  await rank.discardJournal();
}

/**
 * Raises `last_snap`, from which new snapshots get their IDs, and `last_destroyed`, which raises the global sequence
 * (SnapRealm::check_cache). A metadata server aborts on a write to a directory whose sequence is above the global one,
 * as it is after a removal that `scan_links` has missed. Throws RECOVERY_REFUSED.
 */
function skipSnapshotIds(state: Buffer): void {
  if (state[0] !== snapshotEncoding) {
    throw new MicrocephError(
      "RECOVERY_REFUSED",
      `the snapshot table cannot be repaired, because Ceph has written it in version ${state[0]} of its encoding, and this release of MicroCeph knows only version ${snapshotEncoding}`,
      { hint: "Install a newer release of MicroCeph on this host, and run the command again." },
    );
  }
  const lastId = state.readBigUInt64LE(structHeaderBytes) + skippedSnapshotIds;
  const end = structHeaderBytes + state.readUInt32LE(2);
  state.writeBigUInt64LE(lastId, structHeaderBytes);
  state.writeBigUInt64LE(lastId, end - 16);
}
