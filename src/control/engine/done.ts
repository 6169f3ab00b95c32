import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import type { Outcome } from "./controller.ts";

/** The outcome of a decision that was executed. */
export function done(reason: string, result: Json = null): Outcome {
  return { state: "done", result, reason };
}

/**
 * Appends the reason for which a decision was made to the text of its outcome. Otherwise that reason would be lost,
 * because closing a journal entry overwrites the entry's reason.
 */
export function because(outcome: string, { reason }: Pick<Entry, "reason">): string {
  return reason === "" ? outcome : `${outcome}: ${reason}`;
}

/** The outcome of a decision whose agent is permanently lost, and so cannot acknowledge the cancellation. */
export function agentGone(reason: string): Outcome {
  return { state: "abandoned", reason, cancelAcknowledged: false, agentGone: true };
}
