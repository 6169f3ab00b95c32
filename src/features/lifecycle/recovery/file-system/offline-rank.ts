import { MicrocephError } from "#errors/microceph-error.ts";
import type { FileSystem } from "#features/storage/file-systems/file-systems.ts";
import { struct, u32, u64 } from "./encoding.ts";
import { inspectQueue, readHeader, resetJournal } from "./journals.ts";
import { callMs, type MetadataPool } from "./metadata-pool.ts";
import { restoreAdvice } from "./repair-steps.ts";

const rootObject = "1.00000000.inode";
const rootMagic = "ceph fs volume v011";
/** A directory that no path leads to. Its inode number is outside the range of rank 0. */
const scratchDirectory = "ffffffffffff.00000000";

/** Changes the metadata of a file system whose only rank is damaged. */
export class OfflineRank {
  readonly pool: MetadataPool;
  /** Reads the present state of the file system. */
  readonly read: () => Promise<FileSystem>;

  constructor(pool: MetadataPool, read: () => Promise<FileSystem>) {
    this.pool = pool;
    this.read = read;
  }

  /**
   * Confirms that this member still has the lock, and that the only rank is still offline. Every change calls this
   * first. Throws RECOVERY_REFUSED or FILE_SYSTEM_DAMAGED.
   */
  async confirm(): Promise<void> {
    await this.pool.confirmLock();
    const { name, ranks, damagedRanks } = await this.read();
    if (ranks.length > 1) {
      const text = `${name} has several active ranks (max_mds), whose journals depend on each other`;
      throw new MicrocephError("FILE_SYSTEM_DAMAGED", text, { hint: restoreAdvice(name) });
    }
    if (damagedRanks.length === 0) {
      throw new MicrocephError("RECOVERY_REFUSED", `somebody else has marked ${name} as repaired`, {
        hint: "Run the command again.",
      });
    }
  }

  async isJournalReadable(): Promise<boolean> {
    const { id, damagedRanks } = await this.read();
    const rank = `--rank=${id}:${damagedRanks[0] ?? 0}`;
    const header = await readHeader((...args) =>
      this.pool.tool("cephfs-journal-tool", [rank, ...args], callMs),
    );
    return header !== null;
  }

  async resetDamagedQueue(): Promise<boolean> {
    const { id, ranks } = await this.read();
    if (ranks.length > 1) return false;
    const queue = [`--rank=${id}:0`, "--journal=purge_queue"];
    const state = await inspectQueue((...args) => this.pool.tool("cephfs-journal-tool", [...queue, ...args]));
    if (state === "intact") return false;
    await resetJournal(
      (...args) => this.#change("cephfs-journal-tool", ...queue, ...args),
      state !== "unreadable",
    );
    return true;
  }

  /**
   * Writes the readable part of the journal to the directories, and derives the tables of snapshots and inodes from the
   * directories. The journal is not changed. The inode table must be readable.
   */
  async recoverDirectories(): Promise<void> {
    const { id, name } = await this.read();
    if (await this.isJournalReadable())
      await this.#change("cephfs-journal-tool", `--rank=${id}:0`, "event", "recover_dentries", "summary");
    const root = rootEntry(await this.pool.readObject(rootObject));
    if (root === null) {
      const text = `the root directory of ${name} is damaged, which a new journal would not repair`;
      throw new MicrocephError("FILE_SYSTEM_DAMAGED", text, { hint: restoreAdvice(name) });
    }
    // `scan_links` keeps only the snapshots that it finds in directory entries, and the root has no entry. Without this
    // one, the snapshots of the whole file system would lose the directories that were deleted since.
    await this.confirm();
    await this.pool.writeKey(scratchDirectory, "root_head", root);
    await this.#change("cephfs-data-scan", "scan_links", "--filesystem", `${id}`);
    await this.pool.rados("rm", scratchDirectory);
  }

  /** The journal is reset last. Until then the rank cannot start, so an interrupted rebuild is never taken for complete. */
  async discardJournal(): Promise<void> {
    const { id } = await this.read();
    const isReadable = await this.isJournalReadable();
    await this.#change("cephfs-table-tool", `${id}:0`, "reset", "session");
    await this.pool.noteDiscard("discarded");
    await resetJournal(
      (...args) => this.#change("cephfs-journal-tool", `--rank=${id}:0`, ...args),
      isReadable,
    );
  }

  async #change(program: string, ...args: string[]): Promise<void> {
    await this.confirm();
    await this.pool.tool(program, args);
  }
}

/** The root's inode as a directory entry (CDir::_omap_commit_ops). Null if the object holds no inode. */
function rootEntry(object: Buffer | null): Buffer | null {
  const prefix = Buffer.concat([u32(rootMagic.length), Buffer.from(rootMagic)]);
  if (object === null || !object.subarray(0, prefix.length).equals(prefix)) return null;
  const [firstSnapshot, noAlternateName] = [u64(2n), u32(0)];
  const inode = struct(2, 1, noAlternateName, object.subarray(prefix.length));
  return Buffer.concat([firstSnapshot, Buffer.from("i"), inode]);
}
