import type { PeerId } from "../../ids/ids.ts";
import type { PresenceMember } from "./presence-member.ts";
import type { PresenceTimings } from "./presence-timings.ts";

export interface RecheckFacts {
  /** The time on the waking clock. */
  readonly awake: number;
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly members: ReadonlyMap<PeerId, PresenceMember>;
  readonly timings: PresenceTimings;
}

/**
 * Picks the witnesses to ask about an offline member, since only its link to this node may be broken. Every
 * `recheckMs`, any witness may be asked. In between, only witnesses that have just returned or that reach the member
 * are asked. None is asked during the first `failedMs` of silence, when witnesses may still report the member's last
 * heartbeats.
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
