import { z } from "zod";
import type { S3Bucket, S3BucketDetails } from "./contract.ts";

/** One bucket, as `radosgw-admin bucket stats` prints it. */
export const bucketStats = z.object({
  bucket: z.string(),
  tenant: z.string().default(""),
  id: z.string().default(""),
  /** Unlike the name, the marker is never used again, and unlike the ID, it survives resharding. */
  marker: z.string().default(""),
  owner: z.string().default(""),
  usage: z
    .record(
      z.string(),
      z.object({ size_actual: z.number().default(0), num_objects: z.number().default(0) }).loose(),
    )
    .default({}),
  /** Ceph 19 and later. Ceph 18 has the next two fields instead, and Ceph 16 has none of the three. */
  versioning: z.enum(["off", "enabled", "suspended"]).optional().catch(undefined),
  versioned: z.boolean().optional(),
  versioning_enabled: z.boolean().optional(),
  /** Ceph 16 does not report this. */
  object_lock_enabled: z.boolean().optional(),
  /** A negative limit means that there is none. */
  bucket_quota: z
    .object({ enabled: z.boolean(), max_size: z.number(), max_objects: z.number() })
    .default({ enabled: false, max_size: -1, max_objects: -1 }),
});
export type BucketStats = z.output<typeof bucketStats>;

/** `NAME` or `TENANT/NAME`. Another tenant may have a bucket with the same name. */
export function qualifiedName({ tenant, bucket }: BucketStats): string {
  return tenant === "" ? bucket : `${tenant}/${bucket}`;
}

export function bucketRow({ bucket, tenant, owner, usage, bucket_quota: quota }: BucketStats): S3Bucket {
  const sum = (field: "num_objects" | "size_actual"): number =>
    Object.values(usage).reduce((total, part) => total + part[field], 0);
  const row = { name: bucket, owner, objects: sum("num_objects"), bytes: sum("size_actual") };
  const uploads = usage["rgw.multimeta"]?.num_objects ?? 0;
  return {
    ...row,
    ...(tenant !== "" && { tenant }),
    ...(uploads > 0 && { unfinished_uploads: uploads }),
    ...(quota.enabled && quota.max_size >= 0 && { quota_bytes: quota.max_size }),
    ...(quota.enabled && quota.max_objects >= 0 && { quota_objects: quota.max_objects }),
  };
}

export function bucketDetails(stats: BucketStats): S3BucketDetails {
  const { quota_bytes = null, quota_objects = null, ...row } = bucketRow(stats);
  return { ...row, instance: stats.marker, versioning: versioningOf(stats), quota_bytes, quota_objects };
}

function versioningOf(stats: BucketStats): S3BucketDetails["versioning"] {
  if (stats.versioning !== undefined) return stats.versioning;
  if (stats.versioned === undefined) return "unknown";
  if (!stats.versioned) return "off";
  return stats.versioning_enabled ? "enabled" : "suspended";
}
