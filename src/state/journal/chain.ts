import { hashOf, parseRecord } from "./record.ts";
import type { JournalRecord } from "./types.ts";

/** The last record of the chain, which the next record must continue. */
export interface Tail {
  readonly generation: number;
  readonly revision: number;
  readonly epoch: number;
  readonly hash: string;
}

export function tailOf(record: JournalRecord): Tail {
  const { generation, revision, epoch } = record;
  return { generation, revision, epoch, hash: hashOf(record) };
}

/** A record, and the tail of the chain that ends with it. */
export interface Link {
  readonly record: JournalRecord;
  readonly tail: Tail;
}

/** Parses and hashes untrusted records, up to the first malformed one. */
export function linksOf(values: readonly unknown[]): Link[] {
  const links: Link[] = [];
  for (const value of values) {
    const record = parseRecord(value);
    if (record === undefined) break;
    links.push({ record, tail: tailOf(record) });
  }
  return links;
}

/** Whether each record contains the hash of the record before it. */
export function isLinked(links: readonly Link[]): boolean {
  return links.slice(1).every(({ record }, index) => record.previous === links[index]?.tail.hash);
}

/**
 * Checks whether `record` can be appended after `tail` in the journal's hash chain. `gap` means that records are
 * missing before `record`. `forked` means that `record` contradicts the stored records. `replaced` is the stored record
 * with the same revision, if any. Only a record of a later generation may replace a stored record.
 */
export function checkChain(
  tail: Tail | null,
  record: JournalRecord,
  replaced: JournalRecord | null,
): "continues" | "gap" | "forked" {
  if (record.revision > (tail?.revision ?? 0) + 1) return "gap";
  if (replaced !== null && record.generation <= replaced.generation) return "forked";
  if (record.revision !== (tail?.revision ?? 0) + 1 || record.previous !== (tail?.hash ?? ""))
    return "forked";
  if (tail === null) return "continues";
  if (record.generation < tail.generation) return "forked";
  // Within one generation, the lease epoch never decreases. A new generation may have a lower lease epoch, because
  // etcd's revisions can start again after a recovery.
  if (record.generation === tail.generation && record.epoch < tail.epoch) return "forked";
  return "continues";
}
