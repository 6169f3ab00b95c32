/** The properties by which `chooseLink` picks one of several connections to a peer. */
export interface LinkFacts {
  readonly id: string;
  /** Whether the connection was opened by the end that has the lower PeerId. */
  readonly dialedByLower: boolean;
  /** The monotonic time at which the connection was opened, in milliseconds. */
  readonly openedAt: number;
  /** Whether a heartbeat of the peer has arrived on the connection. */
  readonly proven: boolean;
}

/** Two dials within this many milliseconds count as simultaneous. */
export const simultaneousMs = 3000;

/**
 * Chooses which of several connections to one peer to keep. If both ends dialled at about the same time, the connection
 * that the lower PeerId opened wins, so that both ends make the same choice. Otherwise the newest connection wins,
 * because a peer dials again only after it has lost the older connection.
 */
export function chooseLink<T extends LinkFacts>(links: readonly T[]): T | undefined {
  const proven = links.filter((link) => link.proven);
  const candidates = proven.length > 0 ? proven : links;
  const newest = Math.max(...candidates.map(({ openedAt }) => openedAt));
  return candidates
    .filter(({ openedAt }) => newest - openedAt <= simultaneousMs)
    .sort((a, b) => Number(b.dialedByLower) - Number(a.dialedByLower) || b.openedAt - a.openedAt)[0];
}
