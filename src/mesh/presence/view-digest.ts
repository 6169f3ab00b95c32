import type { PeerId } from "#ids/ids.ts";
import { hash32 } from "../overlay/hash32.ts";
import type { RumourKind } from "./rumour.ts";

/**
 * To compare their presence views, two nodes hash the members into this many groups, and compare one digest per group.
 * Only the groups whose digests differ are transferred.
 */
export const digestParts = 32;

export function partOf(peer: PeerId): number {
  return hash32("part", peer) % digestParts;
}

/**
 * Computes the digests with which two nodes compare their presence views. The members are hashed into groups, and each
 * group gets one digest of its members and their presence states. The order of the members does not affect a digest.
 * Incarnations do not affect it either, so two nodes exchange no rumours if their views differ only in incarnations.
 */
export function digestsOf(states: Iterable<readonly [PeerId, RumourKind | undefined]>): number[] {
  const digests = new Array<number>(digestParts).fill(0);
  for (const [peer, state] of states) {
    const part = partOf(peer);
    digests[part] = ((digests[part] ?? 0) ^ hash32(state ?? "unknown", peer)) >>> 0;
  }
  return digests;
}
