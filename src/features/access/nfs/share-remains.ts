import { z } from "zod";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";

const remainsSchema = z.object({
  /** Ceph is still purging a subvolume, or a snapshot has captured that. The subvolume need not have been a share. */
  inTrash: z.boolean(),
  /** A snapshot of a directory above the shares contains a share. */
  inSnapshots: z.boolean(),
});
export type ShareRemains = z.infer<typeof remainsSchema>;

/** Where a file system still holds files of deleted shares. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED. */
export async function findShareRemains(
  paths: AdminPaths,
  fs: string,
  signal: AbortSignal,
): Promise<ShareRemains> {
  const failure = `could not check the file system ${fs} for files of deleted shares`;
  const task = { name: "shares.remains:find_remains", request: { fs, shares: sharesDirectory }, failure };
  return remainsSchema.parse(await runAsAdmin(paths, task, { signal }));
}
