import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { counted } from "#ids/counted.ts";
import type { CephWork } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { fileNamingOf } from "./file-naming.ts";
import { type RepairCounts, repairCounts, type Share } from "./share-schema.ts";
import { fileOwnerId } from "./stored-shares.ts";

/** Gives all files of a share to the share's one owner, and renames those that SMB clients cannot open. Idempotent. */
export async function repairFiles(
  share: Share,
  { cluster, report, signal }: CephWork,
): Promise<RepairCounts> {
  const paths = pathsOf(cluster);
  const task = {
    name: "shares.repair:repair",
    request: { fs: share.fs, root: share.path, owner: fileOwnerId, naming: fileNamingOf(share) },
    failure: `could not repair the files of the share ${share.name}`,
    onProgress: (progress: unknown): void => {
      const counts = repairCounts.safeParse(progress).data;
      if (counts !== undefined)
        report(80, `checked ${counted(counts.checked, "file")}, and repaired ${counts.repaired}`);
    },
  };
  const result = await runAsAdmin(paths, task, { deadlineMs: Number.POSITIVE_INFINITY, signal });
  return repairCounts.parse(result);
}
