import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { say, toSee } from "#health/text.ts";
import { type BucketStats, bucketStats } from "./bucket-stats.ts";
import { adminTimeoutMs, type RadosgwAdmin } from "./radosgw-admin.ts";

/** The bucket `NAME` or `TENANT/NAME`, or undefined if Ceph confirms that it does not exist. */
export async function findBucket(run: RadosgwAdmin, name: string): Promise<BucketStats | undefined> {
  try {
    return bucketStats.parse(await run(["bucket", "stats", `--bucket=${name}`], adminTimeoutMs));
  } catch (error) {
    if (!isMicrocephError(error, "PROGRAM_FAILED")) throw error;
    // The message for a missing bucket differs between releases of Ceph, so the list of buckets decides.
    const names = z.array(z.string()).parse(await run(["metadata", "list", "bucket"], adminTimeoutMs));
    if (names.includes(name)) throw error;
    return undefined;
  }
}

/** Throws NOT_FOUND. */
export async function existingBucket(run: RadosgwAdmin, name: string): Promise<BucketStats> {
  const stats = await findBucket(run, name);
  if (stats !== undefined) return stats;
  throw new MicrocephError("NOT_FOUND", `there is no bucket ${name}`, {
    hint: say`${toSee("the buckets", "open", { words: ["s3", "bucket", "list"] })}{. If the owner belongs to a tenant, write the bucket as TENANT/NAME|}`,
  });
}
