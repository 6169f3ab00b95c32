import { z } from "zod";
import { EntryKind } from "#state/document/entry-kind.ts";

/** An incident opens at the first fraction of a quota, and ends below the second. */
const fractions = { opens: 0.85, ends: 0.8 };

export function isNear(fraction: number, isOpen: boolean): boolean {
  return fraction >= (isOpen ? fractions.ends : fractions.opens);
}

const shareFinding = z.object({ path: z.string(), bytes: z.number(), binBytes: z.number() });
export type ShareFinding = z.output<typeof shareFinding>;

/** A share that is near its quota, by the share's ID. */
export const shareFindingEntry = new EntryKind<ShareFinding>({
  key: "share-quota.",
  schema: shareFinding,
  merge: "observed",
});

const bucketFinding = z.object({
  name: z.string(),
  bytes: z.number(),
  objects: z.number(),
  quotaBytes: z.number().nullable(),
  quotaObjects: z.number().nullable(),
  hasVersions: z.boolean(),
  uploads: z.number(),
  /** Null if no gateway has measured the unfinished uploads. */
  inUploads: z.object({ bytes: z.number(), objects: z.number() }).nullable(),
});
export type BucketFinding = z.output<typeof bucketFinding>;

/** A bucket that is near one of its two limits, by a digest of the bucket's marker. */
export const bucketFindingEntry = new EntryKind<BucketFinding>({
  key: "bucket-quota.",
  schema: bucketFinding,
  merge: "observed",
});

/** The fraction of the limit that is closer to being reached. */
export function bucketFraction(
  { quotaBytes, quotaObjects }: Pick<BucketFinding, "quotaBytes" | "quotaObjects">,
  { bytes, objects }: Pick<BucketFinding, "bytes" | "objects">,
): number {
  return Math.max(bytes / (quotaBytes ?? Infinity), objects / (quotaObjects ?? Infinity));
}
