import { type EntryId, entryId } from "#ids/ids.ts";
import type { DecisionNumber } from "./types.ts";

/** Returns a negative value if `a` comes before `b`, and 0 if they are equal. */
export function compareNumbers(a: DecisionNumber, b: DecisionNumber): number {
  return a.generation - b.generation || a.revision - b.revision;
}

export function sameNumber(a: DecisionNumber, b: DecisionNumber): boolean {
  return compareNumbers(a, b) === 0;
}

/** An upper bound on the number of revisions in one generation. */
const revisionsPerGeneration = 1_000_000_000_000;

/**
 * Derives the ID of a new entry from the number of its `open` record. After a recovery, the new generation may reuse
 * the revisions of lost records. Each generation's IDs therefore start 10^12 higher, so that no ID is used twice.
 */
export function entryIdOf(number: DecisionNumber, kind: string): EntryId {
  const { generation, revision } = number;
  return entryId(`${(generation - 1) * revisionsPerGeneration + revision}-${kind}`);
}
