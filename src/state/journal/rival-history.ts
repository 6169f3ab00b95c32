import type { Json } from "#ids/json.ts";
import { maxRecordsPerReply, pullReplySchema } from "./journal-sync.ts";
import { hashOf, parseRecord } from "./record.ts";
import type { DecisionNumber, JournalRecord } from "./types.ts";

export interface OwnHistory {
  head(): DecisionNumber | null;
  hashAt(revision: number): string;
}

/** Another member's copy of the journal, relative to this node's copy. */
export interface OtherHistory {
  /** The last revision at which both copies have the same record. */
  readonly common: number;
  /** The member's records after that revision. Their signatures have not been checked. */
  readonly records: readonly JournalRecord[];
}

/**
 * Reads the records in which another member's copy of the journal differs from this node's copy. Returns null if the
 * member's copy is empty or belongs to an earlier generation.
 */
export async function readOtherHistory(
  own: OwnHistory,
  request: (body: Json) => Promise<Json>,
): Promise<OtherHistory | null> {
  const ask = async (after: number, hash: string, limit: number) =>
    pullReplySchema.parse(await request({ after, hash, limit }));
  const { head } = await ask(0, "", 0);
  const ownHead = own.head();
  if (head === null || head.generation < (ownHead?.generation ?? 0)) return null;
  // Find the last common revision by binary search. That works because each record's hash covers all earlier records,
  // so two copies never agree again after they diverge.
  let common = 0;
  for (let limit = Math.min(head.revision, ownHead?.revision ?? 0); common < limit;) {
    const middle = Math.ceil((common + limit) / 2);
    if ((await ask(middle, own.hashAt(middle), 0)).diverged) limit = middle - 1;
    else common = middle;
  }
  const records: JournalRecord[] = [];
  while (common + records.length < head.revision) {
    const last = records.at(-1);
    const reply = await ask(
      common + records.length,
      last ? hashOf(last) : own.hashAt(common),
      maxRecordsPerReply,
    );
    const page = reply.records.flatMap((value) => parseRecord(value) ?? []);
    if (page.length === 0)
      throw new Error("the member's copy of the decision journal changed while it was being read");
    records.push(...page);
  }
  return { common, records };
}

/**
 * Of the other members' copies of the journal (`others`), returns the copy that contains the records of all of them.
 * Returns null if this node's own copy already contains all those records. Returns "conflict" if two of the other
 * members have records that contradict each other.
 */
export function completeHistory(
  own: OwnHistory,
  others: readonly OtherHistory[],
): OtherHistory | null | "conflict" {
  const length = ({ common, records }: OtherHistory): number => common + records.length;
  const hashAt = ({ common, records }: OtherHistory, revision: number): string => {
    const record = records[revision - common - 1];
    return record === undefined ? own.hashAt(revision) : hashOf(record);
  };
  const longest = others.toSorted((a, b) => length(b) - length(a))[0];
  if (longest === undefined) return null;
  if (others.some((other) => hashAt(other, length(other)) !== hashAt(longest, length(other))))
    return "conflict";
  return longest.records.length === 0 ? null : longest;
}
