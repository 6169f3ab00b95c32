import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { run, say, worded } from "#health/text.ts";
import { counted } from "#ids/counted.ts";
import { defineJob } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";
import { contentsText, finishedObjects } from "./bucket-contents.ts";
import { type BucketStats, bucketDetails, bucketRow } from "./bucket-stats.ts";
import { type MeasuredUploads, s3Endpoints } from "./contract.ts";
import { existingBucket, findBucket } from "./find-bucket.ts";
import { holdsVersions, lockRemedy, usesObjectLock } from "./object-lock.ts";
import { type RadosgwAdmin, radosgwAdminOf, removeInRounds } from "./radosgw-admin.ts";

/** `marker` identifies the bucket that the user meant. A later bucket with the same name has another marker. */
const bucketRemoval = z.object({ name: z.string(), marker: z.string(), purgeData: z.boolean() });
type BucketRemoval = Shape<typeof bucketRemoval>;

/** Refuses a removal before its job starts. Throws NOT_FOUND, BUCKET_NOT_EMPTY. */
export async function checkBucketRemoval(
  run: RadosgwAdmin,
  name: string,
  purgeData: boolean,
  measureUploads?: (stats: BucketStats) => Promise<MeasuredUploads | undefined>,
): Promise<BucketRemoval> {
  const stats = await existingBucket(run, name);
  const removal = { name, marker: stats.marker, purgeData };
  const isLocked = await usesObjectLock(run, stats);
  const isRefused = isLocked ? await holdsVersions(run, stats) : !purgeData && bucketRow(stats).objects > 0;
  if (isRefused) throw notEmpty(name, stats, isLocked, await measureUploads?.(stats));
  return removal;
}

/** An interrupted removal continues when it is run again. Throws BUCKET_NOT_EMPTY, SERVICE_REFUSED, DEADLINE_EXCEEDED. */
export async function removeBucket(
  run: RadosgwAdmin,
  removal: BucketRemoval,
  report: JobTools["report"],
): Promise<{ readonly name: string }> {
  const { name, marker } = removal;
  const read = async (): Promise<BucketStats | undefined> => {
    const stats = await findBucket(run, name);
    return stats?.marker === marker ? stats : undefined;
  };
  const before = await read();
  if (before === undefined) return { name };
  const total = bucketRow(before).objects;
  const isLocked = await usesObjectLock(run, before);
  const purge = removal.purgeData && !isLocked;
  report(0, `removing bucket ${name}`);
  await removeInRounds(
    run,
    ["bucket", "rm", `--bucket=${name}`, ...(purge ? ["--purge-objects"] : [])],
    async () => {
      const stats = await read();
      // Ceph 20 can turn object lock on for an existing bucket.
      if (purge && stats !== undefined && (await usesObjectLock(run, stats)))
        throw notEmpty(name, stats, true);
      return stats && bucketRow(stats).objects;
    },
    (objects) =>
      report(
        objects < total ? Math.floor((100 * (total - objects)) / total) : 0,
        `bucket ${name} still holds ${counted(objects, "object")}`,
      ),
  );
  // `bucket rm` exits with 0 even if it has removed nothing.
  const after = await read();
  if (after === undefined) return { name };
  if (!purge) throw notEmpty(name, after, isLocked);
  throw new MicrocephError("SERVICE_REFUSED", `Ceph did not finish removing the bucket ${name}`, {
    hint: "Stop the clients that write to the bucket, then run the command again.",
  });
}

function notEmpty(
  name: string,
  stats: BucketStats,
  isLocked: boolean,
  uploads?: MeasuredUploads,
): MicrocephError {
  const bucket = { ...bucketDetails(stats), ...(uploads && { uploads }) };
  const hasObjects = finishedObjects(bucket) !== 0;
  const versions = hasObjects && bucket.versioning !== "off" ? ". Earlier versions count as objects" : "";
  // Ceph does not count delete markers as objects, but they keep a bucket from being removed.
  const contents =
    bucket.objects === 0
      ? "delete markers, which versioning leaves in place of deleted objects"
      : `${contentsText(bucket)}${versions}`;
  const message = `the bucket ${name} of ${stats.owner} still holds ${contents}`;
  const abort = say`to delete the unfinished uploads, ${run("abortUploads", { name })}`;
  const hasUploads = (uploads?.count ?? bucket.unfinished_uploads ?? 0) > 0;
  if (hasUploads && !hasObjects) return new MicrocephError("BUCKET_NOT_EMPTY", message, { hint: abort });
  const hint = isLocked
    ? say`the bucket uses object lock, so {--delete-objects cannot be used|its objects cannot be deleted with it}. ${lockRemedy}${hasUploads ? say` ${abort}` : ""}`
    : worded(
        say`to delete the bucket with everything in it, ${run("open", { words: ["s3", "bucket", "remove", name, "--delete-objects", "--yes-i-really-mean-it"] })}`,
        say`empty the bucket first, or choose to delete its objects too`,
      );
  return new MicrocephError("BUCKET_NOT_EMPTY", message, { hint });
}

/** The job of `s3 bucket remove`. */
export const removeBucketJob = defineJob({
  kind: "s3.bucket.remove",
  request: bucketRemoval,
  result: s3Endpoints.removeS3Bucket.result,
  needs: "ceph",
  run: (removal, work) => removeBucket(radosgwAdminOf(work), removal, work.report),
});
