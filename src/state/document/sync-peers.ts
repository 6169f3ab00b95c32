import type { PeerId } from "#ids/ids.ts";

/**
 * A node syncs with this many peers that are next to it in the circular order of PeerIds. It adds random peers until it
 * has `syncPeerLimit` peers in total.
 */
export const neighbourCount = 4;
export const syncPeerLimit = 6;

/**
 * Chooses the peers with which this node synchronises the document. If only a few peers are connected, all of them are
 * chosen. Otherwise the PeerIds are sorted into a ring, and this node chooses its two successors, its two predecessors,
 * and some random peers.
 *
 * The caller repeats the choice periodically. Every link is therefore used eventually, so no group of members stays cut
 * off from the changes of the others. `random` returns a number in [0, 1).
 */
export function chooseSyncPeers(self: PeerId, connected: readonly PeerId[], random: () => number): PeerId[] {
  const others = [...new Set(connected)].filter((peer) => peer !== self).sort();
  if (others.length <= syncPeerLimit) return others;
  const after = others.findIndex((peer) => peer > self);
  const start = after < 0 ? 0 : after;
  const chosen = new Set<PeerId>();
  for (let step = -neighbourCount / 2; step < neighbourCount / 2; step += 1) {
    const peer = others[(start + step + others.length) % others.length];
    if (peer !== undefined) chosen.add(peer);
  }
  const rest = others.filter((peer) => !chosen.has(peer));
  while (chosen.size < syncPeerLimit && rest.length > 0) {
    for (const peer of rest.splice(Math.floor(random() * rest.length), 1)) chosen.add(peer);
  }
  return [...chosen];
}

/**
 * The retry delay in milliseconds: 1 s, doubling with each failure up to 30 s, and shortened at random by up to a half.
 */
export function retryDelay(failures: number, random: () => number): number {
  const full = Math.min(30_000, 1_000 * 2 ** Math.max(0, Math.min(failures, 10) - 1));
  return full / 2 + (full / 2) * random();
}
