import { z } from "zod";
import { type ClusterId, type EntryId, isClusterId, isEntryId, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { hashOf } from "./record.ts";
import type { DecisionNumber, Entry, JournalRecord } from "./types.ts";

/** Identifies the newest record, which the next record must continue. */
export interface Head extends DecisionNumber {
  readonly cluster: ClusterId;
  /** The hash of the newest record. */
  readonly hash: string;
  readonly epoch: number;
}

/**
 * A journal entry as it is stored in etcd. `epoch` is the lease epoch in which the entry got its current decision
 * number.
 */
export interface StoredEntry {
  readonly epoch: number;
  readonly entry: Entry;
}

/**
 * A placeholder for the lease epoch of a journal entry that a repair or restore writes to etcd. No real lease has this
 * epoch, so the next leader gives such an entry a new decision number if the entry is still open.
 */
export const noEpoch = 1;

const count = z.int().min(1);
const number = z.object({ generation: count, revision: count });
const headSchema = z.object({
  cluster: z.custom<ClusterId>(isClusterId, "not a cluster id"),
  generation: count,
  revision: count,
  hash: z.string().length(64),
  epoch: count,
});
const storedEntrySchema = z.object({
  epoch: count,
  entry: z.object({
    id: z.custom<EntryId>(isEntryId, "not an entry id"),
    kind: z.string(),
    body: z.json(),
    agent: z.custom<PeerId>(isPeerId, "not a PeerId").nullable(),
    state: z.enum(["open", "done", "abandoned"]),
    number,
    handed: z.boolean(),
    result: z.json(),
    reason: z.string(),
    openedAt: z.string(),
    closedAt: z.string().nullable(),
    openedNumber: number,
  }),
});

export function headOf(cluster: ClusterId, record: JournalRecord): Head {
  const { generation, revision, epoch } = record;
  return { cluster, generation, revision, hash: hashOf(record), epoch };
}

export function encodeHead(head: Head): string {
  return JSON.stringify({ v: 1, ...head });
}

/** Throws unless the text has the form that `encodeHead` produces. */
export function decodeHead(text: string): Head {
  return headSchema.parse(JSON.parse(text));
}

export function encodeEntry(stored: StoredEntry): string {
  return JSON.stringify(stored);
}

export function decodeEntry(text: string): StoredEntry {
  return storedEntrySchema.parse(JSON.parse(text)) as { epoch: number; entry: Entry & { body: Json } };
}
