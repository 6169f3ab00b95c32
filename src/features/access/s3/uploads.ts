// A multipart upload that its client never finishes keeps its parts. They count towards the quota, and no listing of
// objects shows them. `radosgw-admin` can neither measure nor abort them, so a gateway is asked with the owner's key.

import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";
import { runPythonTask } from "#python/task.ts";
import { type BucketStats, bucketDetails, bucketRow, qualifiedName } from "./bucket-stats.ts";
import { type MeasuredUploads, measuredUploads, type S3BucketDetails } from "./contract.ts";
import { existingBucket } from "./find-bucket.ts";
import { radosgwAdminOf } from "./radosgw-admin.ts";
import { s3UsersOf } from "./s3-users.ts";
import { keyOf } from "./signed-put.ts";

type S3Call = Pick<Call, "cluster" | "signal">;

const limitsSeconds = { measure: 10, abort: 120 };

async function runOnUploads(call: S3Call, stats: BucketStats, action: "measure" | "abort"): Promise<unknown> {
  const owner = await s3UsersOf(call).get(stats.owner);
  const access = { bucket: stats.bucket, endpoints: owner.endpoints, ...keyOf(stats.owner, owner) };
  const seconds = limitsSeconds[action];
  const task = {
    name: `backup.uploads:${action}`,
    request: { ...access, timeout_seconds: seconds },
    failure: `could not ${action} the unfinished uploads of the bucket ${qualifiedName(stats)}`,
  };
  return runPythonTask(task, { deadlineMs: 2000 * seconds, signal: call.signal });
}

/** Undefined if the bucket has no unfinished upload, or if no gateway has measured them in time. */
export async function measureUploads(call: S3Call, stats: BucketStats): Promise<MeasuredUploads | undefined> {
  if (bucketRow(stats).unfinished_uploads === undefined) return undefined;
  return runOnUploads(call, stats, "measure").then(measuredUploads.parse, (error: unknown) => {
    if (!isMicrocephError(error) || call.signal.aborted) throw error;
    return undefined;
  });
}

/** A bucket's details, with its unfinished uploads. Throws NOT_FOUND. */
export async function describeBucket(call: S3Call, name: string): Promise<S3BucketDetails> {
  const stats = await existingBucket(radosgwAdminOf(call), name);
  const uploads = await measureUploads(call, stats);
  return { ...bucketDetails(stats), ...(uploads && { uploads }) };
}

/** Throws NOT_FOUND, DATA_LOSS_UNCONFIRMED. A repetition continues an interrupted call. */
export async function abortUploads(call: S3Call, name: string, confirmed: boolean): Promise<number> {
  const stats = await existingBucket(radosgwAdminOf(call), name);
  if (confirmed) return z.int().parse(await runOnUploads(call, stats, "abort"));
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `this would delete the parts of all unfinished uploads in the bucket ${name}. An upload that is still running would fail`,
  );
}
