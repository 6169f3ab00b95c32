import type { PeerId } from "../../ids/ids.ts";
import type { PresenceMember } from "./presence-member.ts";
import type { PresenceTimings } from "./presence-timings.ts";

export interface RecheckFacts {
  /** The waking clock. */
  readonly awake: number;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly members: ReadonlyMap<PeerId, PresenceMember>;
  readonly timings: PresenceTimings;
}

/**
 * Whom to ask about a member that is gone, of which only the link to this node may stay broken: now and then any
 * witness, in between those who have just come back, or reach it. Nobody while its last words may still be heard.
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
  return possible.filter((peer) => isBack(peer) || member.votes.get(peer)?.reached);
}
