import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import type { CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { existsNow } from "#files/exists.ts";
import type { Saved } from "../saving/make-backup.ts";

// In a snapshot, a file whose data pool was deleted reads as zeros, so only its layout shows the loss. Reading a layout
// costs one request for each file. A directory is therefore scanned only once after each deletion of a pool.

const osdMap = z.object({
  fsid: z.string(),
  pool_max: z.int(),
  pools: z.array(
    z.object({
      pool: z.int(),
      pool_name: z.string(),
      application_metadata: z.record(z.string(), z.unknown()).default({}),
    }),
  ),
});

export interface ScannedDirectory {
  readonly ceph: Pick<CephCommands, "run">;
  readonly fs: string;
  readonly root: string;
  /** The local directory that records the scans. A lost record only causes another scan. */
  readonly records: string;
  readonly signal: AbortSignal;
}

/**
 * Throws BACKUP_INCOMPLETE if a pool of CephFS was deleted during the work.
 * @param save gets the names of the existing pools if it has to scan for files in other pools, and otherwise null
 */
export async function guardAgainstDeletedPools(
  { ceph, fs, root, records, signal }: ScannedDirectory,
  save: (pools: string[] | null) => Promise<Saved>,
): Promise<Saved> {
  const read = async (): Promise<z.output<typeof osdMap>> =>
    parseAnswer("osd dump", osdMap, await ceph.run(["osd", "dump"], { deadlineMs: 120_000, signal }));
  const { fsid, pool_max: lastId, pools } = await read();
  // Ceph numbers its pools from 1, and never uses an ID again.
  const deletions = lastId - pools.filter(({ pool }) => pool > 0).length;
  const record = (...subject: string[]): string => {
    const digest = createHash("sha256").update(JSON.stringify([fsid, fs, deletions, subject]));
    return join(records, `pool-scan-${digest.digest("hex").slice(0, 16)}`);
  };
  // A lost file can be moved to another directory of its file system, so one finding ends the trust in all scans.
  const [intact, suspect] = [record("intact", root), record("suspect")];
  const mustScan = deletions > 0 && (!existsNow(intact) || existsNow(suspect));
  const saved = await save(mustScan ? pools.map(({ pool_name: name }) => name) : null);
  const remaining = (await read()).pools.map(({ pool }) => pool);
  const deleted = pools.find((one) => "cephfs" in one.application_metadata && !remaining.includes(one.pool));
  if (deleted !== undefined)
    throw new MicrocephError(
      "BACKUP_INCOMPLETE",
      `the pool ${deleted.pool_name} was deleted during the backup, so files may have been read as zeros`,
    );
  if (mustScan) await writeFile(saved.unreadable === undefined ? intact : suspect, "");
  return saved;
}
