import type { PeerId } from "#ids/ids.ts";
import type { PresenceMember } from "./presence-member.ts";
import type { PresenceTimings } from "./presence-timings.ts";

export interface RecheckFacts {
  /** The current time on the waking clock, in milliseconds. */
  readonly awake: number;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly members: ReadonlyMap<PeerId, PresenceMember>;
  readonly timings: PresenceTimings;
}

/**
 * Picks the witnesses to ask about an offline member, in case the member is alive and only its link to this node is
 * broken.
 * - Until the member has been silent for `failedMs`, no witness is asked. A witness's answer could still be based on
 *   the member's last heartbeats.
 * - After that, any witness may be asked once per `recheckMs`.
 * - A witness may be asked sooner if it has itself just come back online, if it has abstained once, or if it last
 *   answered that it reaches the member.
 */
export function witnessesForOffline(
  member: PresenceMember,
  possible: PeerId[],
  facts: RecheckFacts,
): PeerId[] {
  const { awake, now, members, timings } = facts;
  if (awake - member.quietSince < timings.failedMs) return [];
  if (awake - member.askedAt >= timings.recheckMs) return possible;
  const isBack = (peer: PeerId): boolean =>
    Math.abs(now - (members.get(peer)?.since ?? 0)) < timings.recheckMs;
  return possible.filter(
    (peer) => isBack(peer) || member.undecided.has(peer) || member.votes.get(peer)?.reached,
  );
}
