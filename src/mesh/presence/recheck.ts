import type { PeerId } from "../../ids/ids.ts";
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
 * broken. Once per `recheckMs`, all witnesses qualify. In between, a witness qualifies only if it has just come back
 * online or has reached the member. No witness is asked during the member's first `failedMs` of silence, because the
 * answer could still be based on the member's last heartbeats.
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
