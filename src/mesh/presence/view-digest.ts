import type { PeerId } from "../../ids/ids.ts";
import { hash32 } from "../overlay/hash32.ts";
import type { RumourKind } from "./rumour.ts";

/**
 * Views are compared in this many partitions of the members, so that only the partitions that differ are transferred.
 */
export const digestParts = 32;

export function partOf(peer: PeerId): number {
  return hash32("part", peer) % digestParts;
}

/**
 * One digest per partition, which depends on the members and their states but not on their order. Incarnations are not
 * included: they are compared only when states differ.
 */
export function digestsOf(states: Iterable<readonly [PeerId, RumourKind | undefined]>): number[] {
  const digests = new Array<number>(digestParts).fill(0);
  for (const [peer, state] of states) {
    const part = partOf(peer);
    digests[part] = ((digests[part] ?? 0) ^ hash32(state ?? "unknown", peer)) >>> 0;
  }
  return digests;
}

/** Combines the digests of all partitions into one. */
export function digestOf(digests: readonly number[]): number {
  return hash32("view", digests.join(" "));
}
