import type { PeerId } from "../../ids/ids.ts";

/** The status of a voter's local etcd, which is available without a quorum. */
export interface OwnEtcd {
  /** The voting members of etcd. Learners are not included. */
  readonly voters: readonly PeerId[];
  readonly term: number;
  /** True if this etcd is the Raft leader, which implies a quorum. */
  readonly leads: boolean;
}

/**
 * Returns the other one of two voters if this voter may continue without it, and otherwise null. This voter
 * must have been the Raft leader in the last term, so that it has every decision. A term has one leader, and a
 * later term would need both votes. The condition therefore holds for at most one of the two voters, and the
 * other voter can decide nothing alone.
 */
export function lostPartner(
  self: PeerId,
  { voters, term }: Pick<OwnEtcd, "voters" | "term">,
  ledTerm: number | null,
): PeerId | null {
  if (voters.length !== 2 || !voters.includes(self) || term !== ledTerm) return null;
  return voters.find((peer) => peer !== self) ?? null;
}

/**
 * Whether a majority of all members, including this one, agrees that the other voter is lost. The cluster
 * continues on the side that has most members, and a voter that is cut off from them waits.
 */
export function isAgreed(self: PeerId, members: readonly PeerId[], agreeing: ReadonlySet<PeerId>): boolean {
  const count = members.filter((peer) => peer === self || agreeing.has(peer)).length;
  return count * 2 > members.length;
}
