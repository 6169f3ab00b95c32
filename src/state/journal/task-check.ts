import { MicrocephError } from "#errors/microceph-error.ts";
import { canonicalJson } from "#ids/canonical-json.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { sameNumber } from "./numbers.ts";
import { numberOf } from "./record.ts";
import type { DecisionNumber, Entry, JournalRecord } from "./types.ts";

/** A task, or a request to cancel it, that another member has sent to this node's agent. */
export interface ReceivedTask {
  readonly entry: EntryId;
  readonly kind: string;
  readonly number: DecisionNumber;
  readonly body: Json;
}

export interface TaskFacts {
  readonly self: PeerId;
  readonly from: PeerId;
  /** The task's entry in this node's copy of the journal. */
  readonly entry: Entry | undefined;
  /** The record in this node's copy of the journal whose revision equals the revision in the task's decision number. */
  readonly record: JournalRecord | undefined;
}

/**
 * Checks a received task against the signed journal. The decision must be open and have the task's number. The sender
 * must be the leader that assigned that number, and the decision must not be assigned to another node.
 * @throws NOT_READY if this node does not have the record yet, STALE_DECISION if the task was superseded, and USAGE if
 *   the journal has no such decision
 */
export function checkTask(task: ReceivedTask, { self, from, entry, record }: TaskFacts): void {
  const { number } = task;
  if (record === undefined || record.generation < number.generation) {
    throw new MicrocephError(
      "NOT_READY",
      `this node cannot execute decision ${task.entry} yet, because it has not received the record of that decision`,
    );
  }
  if (record.generation > number.generation) throw superseded(task);
  const gaveNumber = record.event === "open" || record.event === "restamp";
  const isNamed = sameNumber(numberOf(record), number) && record.entry === task.entry;
  const isFromItsLeader = gaveNumber && isNamed && record.by === from;
  if (!isFromItsLeader || entry === undefined)
    throw refused(task, "the sender is not the leader that made the decision");
  if (entry.agent !== null && entry.agent !== self)
    throw refused(task, "the decision is assigned to another member");
  if (entry.kind !== task.kind || canonicalJson(entry.body) !== canonicalJson(task.body)) {
    throw refused(task, "the task differs from the recorded decision");
  }
  if (entry.state !== "open" || !sameNumber(entry.number, number)) throw superseded(task);
}

function superseded({ entry }: ReceivedTask): MicrocephError {
  return new MicrocephError(
    "STALE_DECISION",
    `decision ${entry} was not executed, because a later decision replaced it`,
  );
}

function refused({ entry }: ReceivedTask, why: string): MicrocephError {
  return new MicrocephError("USAGE", `this node refused the request to carry out decision ${entry}: ${why}`);
}
