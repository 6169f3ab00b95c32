import { daemonBody, kinds } from "../../../control/decisions.ts";
import type { Postponed } from "../../../control/engine/controller.ts";
import { isSame } from "../../../control/engine/refusals.ts";
import { durationInWords } from "../../../ids/duration.ts";
import type { Entry } from "../../../state/journal/types.ts";

/**
 * Explains why a decision waits and when it is tried again. The subject is the service of a deployment, and `retries`
 * for any other decision.
 */
export function postponedReason(
  { proposal, dueAt }: Postponed,
  entries: readonly Entry[],
  now: number,
): { readonly subject: string; readonly reason: string } {
  const last = entries.findLast((entry) => isSame(entry, proposal));
  const cause =
    last?.state === "abandoned" ? `the last attempt failed (${last.reason})` : "this change keeps recurring";
  const wait = durationInWords(Math.max(1, dueAt - now), "minute");
  const reason = `not done yet: ${proposal.reason}; ${cause}; the next attempt follows within ${wait}`;
  if (proposal.kind !== kinds.daemon) return { subject: "retries", reason };
  const { type, handle } = daemonBody.parse(proposal.body);
  return {
    subject: type,
    reason: `${reason}; to retry on ${handle} now, repeat your \`microceph enable\` command`,
  };
}
