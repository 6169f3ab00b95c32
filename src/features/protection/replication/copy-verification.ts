// cephfs-mirror misses an edit that keeps a file's size and modification time, and can miss any change of a file that
// has, or once had, several hard links (https://tracker.ceph.com/issues/79275). So a mirrored snapshot counts only after
// it was compared with its original. This module judges the comparisons, and performs no I/O.
import { z } from "zod";

/** A comparison after its latest step. A large directory needs several steps, each of which reads the newest snapshot. */
export const comparisonStep = z.object({
  /** The ID of the original snapshot at which the comparison began, and its time in milliseconds since the epoch. */
  id: z.number(),
  at: z.number(),
  /** The ID of the snapshot that this step has read. */
  newestId: z.number(),
  isFinished: z.boolean(),
  /** A file that is missing or different in the copy. */
  stale: z.string().nullable(),
  /** A file that only the copy has, or that is newer there. */
  foreign: z.string().nullable(),
});
export type ComparisonStep = z.output<typeof comparisonStep>;

export interface Verification {
  /** The time of the newest snapshot that is known to have arrived completely. */
  readonly verifiedAt: number | null;
  /** Snapshots with a lower ID need no comparison. */
  readonly fromId: number;
  /** The file for which the last comparison failed. */
  readonly difference?: string;
  /** The snapshot that was last copied again. Each snapshot gets one such attempt. */
  readonly repairedId?: number;
}

export const unverified: Verification = { verifiedAt: null, fromId: 1 };

/** Adds a step to a directory's verification, and decides whether the snapshot should be copied again. */
export function afterStep(
  before: Verification,
  { id, at, newestId, isFinished, stale, foreign }: ComparisonStep,
): { verification: Verification; needsRepair: boolean } {
  if (!isFinished) return { verification: before, needsRepair: false };
  if (stale === null) {
    // A foreign file was written while a snapshot arrived, so the other site's guard takes it for a mirrored file.
    const verification = { verifiedAt: at, fromId: id + 1, ...(foreign !== null && { difference: foreign }) };
    return { verification, needsRepair: false };
  }
  // A full comparison would delete or overwrite a foreign file.
  const needsRepair = foreign === null && before.repairedId !== newestId;
  const fromId = needsRepair ? newestId : id + 1;
  return { verification: { ...before, fromId, difference: foreign ?? stale }, needsRepair };
}
