import type { DesiredServices } from "#control/services/daemon-kind.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { shareEntry } from "#features/storage/share-volumes/stored-shares.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, run, say, type Text } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import {
  type BucketFinding,
  bucketFindingEntry,
  bucketFraction,
  isNear,
  type ShareFinding,
  shareFindingEntry,
} from "./findings.ts";

/** The quota of a share that should not reach it. Time Machine fills its share on purpose, and deletes old backups. */
export function watchedQuota({ quotaBytes, timeMachine }: Share): number | null {
  return timeMachine ? null : quotaBytes;
}

const larger = (used: number, limit: number): number => Math.ceil(1.5 * Math.max(used, limit));

/** A round size for `--quota`. */
function largerQuota(used: number, quota: number): string {
  const mebibytes = larger(used, quota) / 2 ** 20;
  const power = [2, 1].find((one) => mebibytes >= 3 * 1024 ** one) ?? 0;
  return `${Math.ceil(mebibytes / 1024 ** power)}${"MGT"[power]}`;
}

function usedText(bytes: number, quota: number): string {
  return `uses about ${formatBytes(bytes)} of its quota of ${formatBytes(quota)}`;
}

type NearShare = ShareFinding & { readonly share: Share; readonly quota: number };

function shareAdvice({ share, bytes, binBytes, quota }: NearShare): Text {
  const { name } = share;
  const raise = { name, size: largerQuota(bytes, quota) };
  if (!isNear((bytes - binBytes) / quota, true))
    return say`To keep the deleted files, raise the quota: ${mayRun("raiseShareQuota", raise)}. To delete them, ${run("emptyBinOf", { name })}`;
  const bin =
    share.recycleSeconds === undefined
      ? say``
      : say` Deleted files free their space only when they leave the recycle bin, so after deleting, ${mayRun("emptyBinOf", { name })}.`;
  return say`To see what takes the space, ${mayRun("showShareUsage", { name })}.${bin} To raise the quota, ${run("raiseShareQuota", raise)}`;
}

const shareNearQuota = defineCondition<NearShare>({
  code: "SHARE_NEAR_QUOTA",
  severity: "warning",
  problem: ({ share, bytes, binBytes, quota }) =>
    say`the share ${share.name} ${usedText(bytes, quota)}, and refuses files that do not fit${binBytes > 0 ? `. Its recycle bin holds ${formatBytes(binBytes)} of that` : ""}`,
  advice: shareAdvice,
});

/** The limits that the bucket is near, each with its text and with the option that raises it. */
function nearLimits({ bytes, objects, quotaBytes, quotaObjects }: BucketFinding) {
  const limits: { text: string; option: string }[] = [];
  if (quotaBytes !== null && isNear(bytes / quotaBytes, true))
    limits.push({ text: usedText(bytes, quotaBytes), option: `--quota ${largerQuota(bytes, quotaBytes)}` });
  if (quotaObjects !== null && isNear(objects / quotaObjects, true))
    limits.push({
      text: `has about ${objects} of at most ${quotaObjects} objects`,
      option: `--max-objects ${larger(objects, quotaObjects)}`,
    });
  return limits;
}

function uploadsText({ uploads, inUploads }: BucketFinding): string {
  if (uploads === 0) return "";
  const size = inUploads === null ? "" : ` with ${formatBytes(inUploads.bytes)}`;
  return `. That includes ${counted(uploads, "unfinished upload")}${size}, which S3 clients do not list as objects`;
}

function bucketAdvice(finding: BucketFinding): Text {
  const { name, bytes, objects, uploads, inUploads } = finding;
  const raise = {
    name,
    options: nearLimits(finding)
      .map(({ option }) => option)
      .join(" "),
  };
  const rest = { bytes: bytes - (inUploads?.bytes ?? 0), objects: objects - (inUploads?.objects ?? 0) };
  if (!isNear(bucketFraction(finding, rest), true))
    return say`If a program is still uploading, raise the quota: ${mayRun("raiseBucketQuota", raise)}. Otherwise, to delete the unfinished uploads, ${run("abortUploads", { name })}`;
  const abort =
    uploads === 0 ? say`` : say` If no program is uploading, also ${mayRun("abortUploads", { name })}.`;
  const versions = finding.hasVersions ? " and their earlier versions, which count too," : "";
  return say`To free space, delete objects${versions} with the program that uses the bucket.${abort} To raise the quota, ${run("raiseBucketQuota", raise)}`;
}

const bucketNearQuota = defineCondition<BucketFinding>({
  code: "BUCKET_NEAR_QUOTA",
  severity: "warning",
  problem: (finding) =>
    say`the bucket ${finding.name} ${nearLimits(finding)
      .map(({ text }) => text)
      .join(" and ")}, and refuses uploads that do not fit${uploadsText(finding)}`,
  advice: bucketAdvice,
});

/** A share's finding is compared with its present quota, so a larger quota ends the incident at once. */
export function quotaConditions(services: DesiredServices): Condition[] {
  const shares = [...shareFindingEntry.all(services)].flatMap(([id, finding]) => {
    const share = shareEntry.get(services, id);
    const quota = share?.path === finding.path ? watchedQuota(share) : null;
    if (share === undefined || quota === null || !isNear(finding.bytes / quota, true)) return [];
    return { ...shareNearQuota.raise({ ...finding, share, quota }), incidentId: `share-quota:${id}` };
  });
  const buckets = [...bucketFindingEntry.all(services)].map(([id, finding]) => ({
    ...bucketNearQuota.raise(finding),
    incidentId: `bucket-quota:${id}`,
  }));
  return [...shares, ...buckets];
}
