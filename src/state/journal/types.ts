import type { EntryId, PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";

/**
 * The number of a decision. Numbers are totally ordered: first by generation, which increases only in a recovery or
 * restore, and then by the journal's gapless count of records.
 */
export interface DecisionNumber {
  readonly generation: number;
  readonly revision: number;
}

/**
 * What a record does to its entry. `restamp` gives the entry a new number, as a new leader does. `handed` records that
 * an agent may have received the task. `done` and `abandoned` close the entry.
 */
export type RecordEvent = "open" | "restamp" | "handed" | "done" | "abandoned";

/** One record of the journal, as it is stored, sent and signed. */
export interface JournalRecord {
  readonly v: 1;
  readonly generation: number;
  readonly revision: number;
  /** The epoch (create revision) of the lease under which the record was written. */
  readonly epoch: number;
  /** The writer's clock in RFC 3339, for display only. */
  readonly at: string;
  readonly by: PeerId;
  readonly entry: EntryId;
  readonly event: RecordEvent;
  readonly kind: string;
  /** What was decided. Null in all records except `open`. */
  readonly body: Json;
  /** The node that executes the entry, or null if the leader itself does. */
  readonly agent: PeerId | null;
  /** The result in a `done` record, and `{cancelAcknowledged, agentGone?}` in an `abandoned` record. */
  readonly result: Json;
  readonly reason: string;
  /** The SHA-256 (hex) of the previous record's canonical JSON, or "" in the first record. */
  readonly previous: string;
  /**
   * A signature in base64 by the successor of the cluster's first key. It covers the canonical JSON of all fields
   * except `seal` and `signature`. Absent before the first key replacement, and in records written by the previous
   * release.
   */
  readonly seal?: string;
  /** A signature in base64 by the cluster's first key. It covers the canonical JSON of all other fields. */
  readonly signature: string;
}

export type EntryState = "open" | "done" | "abandoned";

/** A decision: the state that results from all records of one entry. */
export interface Entry {
  readonly id: EntryId;
  readonly kind: string;
  readonly body: Json;
  readonly agent: PeerId | null;
  readonly state: EntryState;
  /** The number of the entry's latest `open` or `restamp` record. The entry is executed under this number. */
  readonly number: DecisionNumber;
  /**
   * An agent may have received the task, so the entry can be abandoned only with that agent's acknowledgement or after
   * its removal.
   */
  readonly handed: boolean;
  readonly result: Json;
  readonly reason: string;
  /** RFC 3339. */
  readonly openedAt: string;
  readonly closedAt: string | null;
  /** The number of the entry's `open` record. It never changes. */
  readonly openedNumber: DecisionNumber;
}

/** A decision that the leader is about to open. */
export interface Draft {
  readonly kind: string;
  readonly body: Json;
  readonly agent: PeerId | null;
  readonly reason: string;
}
