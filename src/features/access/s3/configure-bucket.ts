import { type MaybeUnchanged, unchangedIf } from "#api/contract/outcome.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import { type BucketStats, bucketDetails } from "./bucket-stats.ts";
import type { BucketChange, S3BucketDetails } from "./contract.ts";
import { existingBucket } from "./find-bucket.ts";
import { adminTimeoutMs, type RadosgwAdmin } from "./radosgw-admin.ts";
import type { S3Users } from "./s3-users.ts";
import { keyOf, signedPut } from "./signed-put.ts";

interface BucketTools {
  readonly run: RadosgwAdmin;
  readonly users: Pick<S3Users, "get">;
  readonly signal: AbortSignal;
}

/** Changes the given settings of a bucket, and leaves the others alone. Idempotent. Throws NOT_FOUND, SERVICE_REFUSED. */
export async function configureBucket(
  tools: BucketTools,
  name: string,
  change: BucketChange,
): Promise<S3BucketDetails & MaybeUnchanged> {
  const stats = await existingBucket(tools.run, name);
  // Versioning goes first, because only that step can be refused.
  if (change.versioning !== undefined) await setVersioning(tools, name, stats, change.versioning);
  const before = bucketDetails(stats);
  await setQuota(tools.run, name, before, change);
  const after = bucketDetails(await existingBucket(tools.run, name));
  const isKnown = change.versioning === undefined || before.versioning !== "unknown";
  const settings = ["versioning", "quota_bytes", "quota_objects"] as const;
  return { ...after, ...unchangedIf(isKnown && settings.every((key) => before[key] === after[key])) };
}

async function setVersioning(
  { users, signal }: BucketTools,
  name: string,
  stats: BucketStats,
  enable: boolean,
): Promise<void> {
  const { versioning } = bucketDetails(stats);
  // S3 cannot return a bucket to "off", so a bucket that never had versions is not suspended.
  if (versioning !== "unknown" && (versioning === "enabled") === enable) return;
  if (stats.object_lock_enabled) {
    throw new MicrocephError(
      "SERVICE_REFUSED",
      `versioning cannot be turned off for the bucket ${name}, because the bucket uses object lock`,
      { hint: "Copy the objects to a new bucket without object lock." },
    );
  }
  const owner = await users.get(stats.owner);
  const key = keyOf(stats.owner, owner);
  const body = `<VersioningConfiguration><Status>${enable ? "Enabled" : "Suspended"}</Status></VersioningConfiguration>`;
  const refusals: string[] = [];
  for (const endpoint of owner.endpoints) {
    const url = `${endpoint}/${encodeURIComponent(stats.bucket)}?versioning`;
    const answer = await signedPut({ url, key, body }, signal).catch(messageOf);
    if (answer === "HTTP 200") return;
    refusals.push(`${endpoint}: ${answer}`);
  }
  throw new MicrocephError(
    "SERVICE_REFUSED",
    `no gateway could change the versioning of the bucket ${name} (${refusals.join("; ")})`,
    { hint: say`check the gateways${withCommand("explain", { subject: "rgw" })}, then try again` },
  );
}

async function setQuota(
  run: RadosgwAdmin,
  name: string,
  current: S3BucketDetails,
  { quota_bytes = current.quota_bytes, quota_objects = current.quota_objects }: BucketChange,
): Promise<void> {
  if (quota_bytes === current.quota_bytes && quota_objects === current.quota_objects) return;
  const scope = ["--quota-scope=bucket", `--bucket=${name}`];
  if (quota_bytes === null && quota_objects === null) {
    await run(["quota", "disable", ...scope], adminTimeoutMs);
    return;
  }
  // Both limits are always set, so that enabling the quota does not revive a limit that was disabled.
  const limits = [`--max-size=${quota_bytes ?? -1}`, `--max-objects=${quota_objects ?? -1}`];
  await run(["quota", "set", ...scope, ...limits], adminTimeoutMs);
  await run(["quota", "enable", ...scope], adminTimeoutMs);
}
