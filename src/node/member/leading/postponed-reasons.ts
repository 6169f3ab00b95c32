import { daemonBody, kinds, lanes } from "#control/decisions.ts";
import type { Postponed } from "#control/engine/controller.ts";
import { isSame } from "#control/engine/refusals.ts";
import { commandOf, remedy } from "#health/remedies.ts";
import { durationInWords } from "#ids/duration.ts";
import type { Entry } from "#state/journal/types.ts";

const hourMs = 3_600_000;

/**
 * Explains why a decision waits, when it is tried again, and how to retry it now. The subject is the service of a
 * deployment, `seats` for voters and monitors, and `retries` for any other decision.
 */
export function postponedReason(
  { proposal, dueAt }: Postponed,
  entries: readonly Entry[],
  now: number,
  leader: { readonly name: string; readonly snap: string | undefined },
): { readonly subject: string; readonly reason: string } {
  const last = entries.findLast((entry) => isSame(entry, proposal));
  const cause =
    last?.state === "abandoned" ? `the last attempt failed (${last.reason})` : "this change keeps recurring";
  const waitMs = Math.max(1, dueAt - now);
  const wait = durationInWords(waitMs, waitMs > 2 * hourMs ? "hour" : "minute");
  const reason = `not done yet: ${proposal.reason}; ${cause}; the next attempt follows within ${wait}`;
  if (proposal.kind !== kinds.daemon) {
    // The pauses exist only in the leader's memory, and the restart stops no Ceph daemon.
    const restart = commandOf(remedy("restartDaemon"), leader.snap);
    return {
      subject: proposal.lane.startsWith(lanes.quorum) ? "seats" : "retries",
      reason: `${reason}; to retry now, run \`${restart}\` on ${leader.name}`,
    };
  }
  const { type, handle } = daemonBody.parse(proposal.body);
  return {
    subject: type,
    reason: `${reason}; to retry on ${handle} now, repeat your \`microceph enable\` command`,
  };
}
