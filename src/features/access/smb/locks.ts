import { z } from "zod";
import type { OpenFile } from "#api/contract/services.ts";
import type { ServedShare } from "./served.ts";

const lockedFile = z.object({
  service_path: z.string(),
  filename: z.string(),
  fileid: z.object({ inode: z.number() }).optional(),
  num_pending_deletes: z.number().default(0),
  opens: z.record(
    z.string(),
    z.object({
      access_mask: z.object({ WRITE_DATA: z.boolean(), APPEND_DATA: z.boolean() }),
      caching: z.object({ WRITE: z.boolean().optional(), HANDLE: z.boolean().optional() }).optional(),
    }),
  ),
});
type LockedFile = z.output<typeof lockedFile>;

/** The output of `smbstatus --locks --json`. */
const locksSchema = z.object({ open_files: z.record(z.string(), lockedFile).default({}) });

/** @param isLeftOut selects files to omit, although they are open for writing */
export function writtenFilesIn(locks: unknown, isLeftOut?: (file: LockedFile) => boolean): OpenFile[] {
  return Object.values(locksSchema.parse(locks).open_files)
    .filter(({ opens }) =>
      Object.values(opens).some(({ access_mask: mask }) => mask.WRITE_DATA || mask.APPEND_DATA),
    )
    .filter((file) => !isLeftOut?.(file))
    .map(({ service_path: directory, filename: file, fileid }) => ({
      directory,
      file,
      ...(fileid && { inode: fileid.inode }),
    }));
}

/**
 * Whether a client can reclaim the file from the next gateway, whichever locks it takes until then. Samba drops a handle
 * with byte-range locks if it lacks a write lease, or if another handle has locks too. It also drops the handle of a
 * file that is to be deleted on closing. Time Machine gives up after 30 seconds, and at once if certain requests were
 * unanswered.
 */
export function survivesHandover(
  { service_path, opens, num_pending_deletes }: LockedFile,
  shares: readonly Pick<ServedShare, "path" | "timeMachine">[],
): boolean {
  if (num_pending_deletes > 0) return false;
  const [first, ...others] = Object.values(opens);
  const isTimeMachine = shares.some(({ path, timeMachine }) => timeMachine && path === service_path);
  return Boolean(first?.caching?.HANDLE && first.caching.WRITE) && others.length === 0 && !isTimeMachine;
}
