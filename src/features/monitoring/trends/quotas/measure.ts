// Records the shares and buckets that are near their quotas. A figure is stored again only after a noticeable change.

import { hash } from "node:crypto";
import { z } from "zod";
import { bucketDetails, bucketStats, qualifiedName } from "#features/access/s3/bucket-stats.ts";
import { radosgwAdminOf } from "#features/access/s3/radosgw-admin.ts";
import { measureUploads } from "#features/access/s3/uploads.ts";
import { binSizeEntry } from "#features/storage/capacity/recycled-space.ts";
import { readSharesAndBins } from "#features/storage/share-volumes/readings.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare } from "#features/storage/share-volumes/stored-shares.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { EntryKind } from "#state/document/entry-kind.ts";
import { bucketFindingEntry, bucketFraction, isNear, shareFindingEntry } from "./findings.ts";

const timeoutMs = 60_000;
/** A fraction of the quota. */
const noticeable = 0.02;
/** Measuring the uploads of a bucket takes two programs. The other buckets follow in later checks. */
const mostMeasuredBuckets = 3;

export function removeOtherFindings(
  { document }: MemberContext,
  kind: EntryKind,
  ids: readonly string[],
): void {
  const kept = new Set(ids);
  for (const id of kind.all(document.view().services).keys()) if (!kept.has(id)) kind.remove(document, id);
}

/** Returns the sizes; null if a share could not be read, whose finding then stays. */
export async function measureShares(
  member: MemberContext,
  shares: readonly Share[],
  signal: AbortSignal,
): Promise<string | null> {
  const { document, deps } = member;
  const readings = await readSharesAndBins(deps.cephNode, shares, { deadlineMs: timeoutMs, signal });
  for (const [at, share] of shares.entries()) {
    const reading = readings[at];
    if (reading === undefined) continue;
    const [id, quota] = [idOfShare(share), share.quotaBytes ?? Infinity];
    const stored = shareFindingEntry.get(document.view().services, id);
    const known = stored?.path === share.path && isNear(stored.bytes / quota, true) ? stored : undefined;
    if (reading === null || !isNear(reading.usedBytes / quota, known !== undefined)) {
      if (stored !== undefined) shareFindingEntry.remove(document, id);
      continue;
    }
    const { usedBytes: bytes, binBytes } = reading;
    const change = known
      ? Math.max(Math.abs(known.bytes - bytes), Math.abs(known.binBytes - binBytes))
      : Infinity;
    if (change < noticeable * quota) continue;
    shareFindingEntry.put(document, { path: share.path, bytes, binBytes }, id);
    // The share's list must agree with the incident.
    if (share.recycleSeconds !== undefined) binSizeEntry.put(document, { bytes: binBytes }, id);
  }
  return readings.includes(undefined) ? null : JSON.stringify(readings);
}

/** `hasQuotas` is false if no bucket has a quota. */
export async function measureBuckets(
  member: MemberContext,
  signal: AbortSignal,
): Promise<{ readonly hasQuotas: boolean; readonly isComplete: boolean }> {
  const { document } = member;
  const call = { cluster: member, signal };
  const all = z.array(bucketStats).parse(await radosgwAdminOf(call)(["bucket", "stats"], timeoutMs));
  const near: string[] = [];
  let [hasQuotas, withUploads] = [false, 0];
  for (const stats of all) {
    const { bytes, objects, versioning, unfinished_uploads: uploads = 0, ...details } = bucketDetails(stats);
    const limits = { quotaBytes: details.quota_bytes, quotaObjects: details.quota_objects };
    hasQuotas ||= limits.quotaBytes !== null || limits.quotaObjects !== null;
    const id = hash("sha256", stats.marker).slice(0, 16);
    const known = bucketFindingEntry.get(document.view().services, id);
    const fraction = bucketFraction(limits, { bytes, objects });
    if (!isNear(fraction, known !== undefined)) continue;
    near.push(id);
    const isCurrent =
      known?.quotaBytes === limits.quotaBytes &&
      known.quotaObjects === limits.quotaObjects &&
      Math.abs(bucketFraction(known, known) - fraction) < noticeable &&
      (known.uploads === 0 || uploads > 0);
    if (isCurrent || (uploads > 0 && ++withUploads > mostMeasuredBuckets)) continue;
    const measured = await measureUploads(call, stats);
    const finding = {
      ...{ name: qualifiedName(stats), bytes, objects, ...limits },
      hasVersions: versioning === "enabled" || versioning === "suspended",
      uploads: measured?.count ?? uploads,
      inUploads: measured ? { bytes: measured.bytes, objects: measured.parts + measured.count } : null,
    };
    bucketFindingEntry.put(document, finding, id);
  }
  removeOtherFindings(member, bucketFindingEntry, near);
  return { hasQuotas, isComplete: withUploads <= mostMeasuredBuckets };
}
