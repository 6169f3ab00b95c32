// The purpose of object lock is that not even the owner can delete an object early. Only a gateway enforces it, so
// every deletion that bypasses the gateways checks here first.
import { z } from "zod";
import { type BucketStats, bucketRow, qualifiedName } from "./bucket-stats.ts";
import { adminTimeoutMs, type RadosgwAdmin } from "./radosgw-admin.ts";

/** BUCKET_OBJ_LOCK_ENABLED in Ceph's rgw_common.h. */
const lockFlag = 0x20;
const bucketInstance = z.object({ data: z.object({ bucket_info: z.object({ flags: z.int() }) }) });

/** Retention periods and legal holds exist only in a bucket that uses object lock. */
export async function usesObjectLock(run: RadosgwAdmin, stats: BucketStats): Promise<boolean> {
  if (stats.object_lock_enabled !== undefined) return stats.object_lock_enabled;
  const key = `bucket.instance:${qualifiedName(stats)}:${stats.id}`;
  const { data } = bucketInstance.parse(await run(["metadata", "get", key], adminTimeoutMs));
  return (data.bucket_info.flags & lockFlag) !== 0;
}

/** FLAG_DELETE_MARKER in Ceph's cls_rgw_types.h. */
const markerFlag = 0x4;
const indexEntries = z.array(z.object({ flags: z.int().default(0) }));

/**
 * Whether a bucket with object lock cannot be removed yet. Such a bucket is never purged, because a locked object could
 * arrive at any moment. Delete markers, which Ceph does not count as objects, therefore also prevent its removal.
 */
export async function holdsVersions(run: RadosgwAdmin, stats: BucketStats): Promise<boolean> {
  if (bucketRow(stats).objects > 0) return true;
  const args = ["bucket", "list", `--bucket=${qualifiedName(stats)}`, "--max-entries=100"];
  return indexEntries.parse(await run(args, adminTimeoutMs)).some(({ flags }) => (flags & markerFlag) !== 0);
}

export const lockRemedy =
  "Delete all versions and delete markers with an S3 client when the retention periods and legal holds have ended.";
