import type { PeerId } from "../../ids/ids.ts";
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
 * Computes one digest for each hash group of members. A digest depends on the group's members and their presence, but
 * not on their order. Incarnations are not included, so a different incarnation alone does not cause a transfer.
 */
export function digestsOf(states: Iterable<readonly [PeerId, RumourKind | undefined]>): number[] {
  const digests = new Array<number>(digestParts).fill(0);
  for (const [peer, state] of states) {
    const part = partOf(peer);
    digests[part] = ((digests[part] ?? 0) ^ hash32(state ?? "unknown", peer)) >>> 0;
  }
  return digests;
}

/** Combines the digests of all groups of members into one digest of the whole presence view. */
export function digestOf(digests: readonly number[]): number {
  return hash32("view", digests.join(" "));
}
