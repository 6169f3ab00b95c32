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

/** The names of the buckets that may hold a locked object. */
export async function lockedBuckets(run: RadosgwAdmin, buckets: readonly BucketStats[]): Promise<string[]> {
  const locked: string[] = [];
  for (const stats of buckets) {
    if (bucketRow(stats).objects > 0 && (await usesObjectLock(run, stats))) locked.push(qualifiedName(stats));
  }
  return locked;
}

export const lockRemedy =
  "Delete the objects with an S3 client when their retention periods and legal holds have ended.";
