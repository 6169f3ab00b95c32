import type { PeerId } from "#ids/ids.ts";

/** The status of a voter's local etcd, which is available without a quorum. */
export interface OwnEtcd {
  /** The voting members of etcd. Learners are not included. */
  readonly voters: readonly PeerId[];
  readonly term: number;
  /** True if this etcd is the Raft leader, which implies a quorum. */
  readonly leads: boolean;
}

/**
 * In a cluster with two voters, returns the other voter if this voter may continue without it. Otherwise returns null.
 *
 * This voter may continue only if it was the Raft leader in the latest term, because it then has every decision. A term
 * has one leader, and electing a leader for a later term would need the votes of both voters. At most one of the two
 * voters therefore meets the condition, and the other voter cannot decide anything alone.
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
