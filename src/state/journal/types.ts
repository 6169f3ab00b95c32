import type { EntryId, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";

/**
 * The number of a decision. Numbers are ordered first by `generation`, which increases only when the cluster is
 * recovered or restored, and then by `revision`, which counts the journal's records without gaps.
 */
export interface DecisionNumber {
  readonly generation: number;
  readonly revision: number;
}

/**
 * What a record does to its entry. `open` creates the entry. `restamp` gives the entry a new decision number, for
 * example after a change of leader. `handed` records that an agent may have received the task. `done` and `abandoned`
 * close the entry.
 */
export type RecordEvent = "open" | "restamp" | "handed" | "done" | "abandoned";

/** One record of the journal, as it is stored, sent and signed. */
export interface JournalRecord {
  readonly v: 1;
  readonly generation: number;
  readonly revision: number;
  /**
   * The lease epoch of the leader that wrote the record, which is the etcd revision that created the leader's lease
   * key.
   */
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
  /**
   * In a `done` record, this is the result of the decision. In an `abandoned` record, it is `{cancelAcknowledged,
   * agentGone?}`, which says whether the agent promised not to execute the decision, or is permanently gone.
   */
  readonly result: Json;
  readonly reason: string;
  /** The SHA-256 (hex) of the previous record's canonical JSON, or "" in the first record. */
  readonly previous: string;
  /**
   * A second signature in base64, made with the cluster's successor key. It covers the canonical JSON of all fields
   * except `seal` and `signature`. Absent if the cluster had no successor key yet, or if build b3edead wrote the
   * record.
   */
  readonly seal?: string;
  /** A signature in base64 by the cluster's first key. It covers the canonical JSON of all other fields. */
  readonly signature: string;
}

/** The kind of entry that lets its holder stop a host or a daemon. It is never sent to an agent as a task. */
export const permitKind = "cluster.permit";

export type EntryState = "open" | "done" | "abandoned";

/** The current state of one decision, as computed from all of the decision's journal records. */
export interface Entry extends Draft {
  readonly id: EntryId;
  readonly state: EntryState;
  /** The number of the entry's latest `open` or `restamp` record. Tasks for this decision carry this number. */
  readonly number: DecisionNumber;
  /**
   * True if an agent may have received the task. The decision can then be abandoned only if the agent acknowledges the
   * cancellation, or if the agent's node is permanently gone.
   */
  readonly handed: boolean;
  readonly result: Json;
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
  /** The node that executes the decision; null if the leader executes it itself. */
  readonly agent: PeerId | null;
  /** The reason that the journal records. */
  readonly reason: string;
}
