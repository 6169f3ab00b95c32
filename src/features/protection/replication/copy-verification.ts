// cephfs-mirror copies only the files that the metadata server lists as changed between two snapshots. That list omits
// files that have, or once had, several hard links (https://tracker.ceph.com/issues/79275). So a mirrored snapshot
// counts only after it was compared with its original. This module tracks the comparisons, and performs no I/O.
import { z } from "zod";

/** One step of a comparison. A large directory needs several steps, each of which reads the newest snapshot. */
export const comparisonStep = z.object({
  /** The ID of the original snapshot, and its time in milliseconds since the epoch. */
  id: z.number(),
  at: z.number(),
  /** The components of the path after which the next step continues; null at the end. */
  next: z.array(z.string()).nullable(),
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
  /** The unfinished comparison, with the ID and the time of the snapshot at which it began. */
  readonly running?: ComparisonStep;
  /** The file for which the last comparison failed. */
  readonly difference?: string;
  /** The snapshot that was last copied again. Each snapshot gets one such attempt. */
  readonly repairedId?: number;
}

export const unverified: Verification = { verifiedAt: null, fromId: 1 };

/** Adds a step to a directory's verification, and decides whether the snapshot should be copied again. */
export function afterStep(
  { running, ...before }: Verification,
  step: ComparisonStep,
): { verification: Verification; needsRepair: boolean } {
  const { id, at } = running ?? step;
  const [stale, foreign] = [running?.stale ?? step.stale, running?.foreign ?? step.foreign];
  if (step.next !== null) {
    const verification = { ...before, running: { id, at, stale, foreign, next: step.next } };
    return { verification, needsRepair: false };
  }
  if (stale === null) {
    // A foreign file was written while a snapshot arrived, so the other site's guard takes it for a mirrored file.
    const verification = { verifiedAt: at, fromId: id + 1, ...(foreign !== null && { difference: foreign }) };
    return { verification, needsRepair: false };
  }
  // A full comparison would delete or overwrite a foreign file.
  const needsRepair = foreign === null && before.repairedId !== step.id;
  const fromId = needsRepair ? step.id : id + 1;
  return { verification: { ...before, fromId, difference: foreign ?? stale }, needsRepair };
}
