import type { PeerId } from "../../ids/ids.ts";

export type RumourKind = "alive" | "suspect" | "failed" | "left";

/** A statement about one member's state, which members gossip to each other. */
export interface Rumour {
  readonly kind: RumourKind;
  readonly peer: PeerId;
  /**
   * The incarnation of the peer that the rumour is about. A higher one is newer, and only the peer itself raises it.
   */
  readonly incarnation: number;
  /** The witnesses that confirmed a suspicion or failure, excluding the member that created the rumour. */
  readonly witnesses: readonly PeerId[];
}

/** Within one incarnation, the rumour with the higher rank wins. Only a higher incarnation refutes it. */
const rank: Readonly<Record<RumourKind, number>> = { alive: 0, suspect: 1, failed: 2, left: 3 };

export function supersedes(rumour: Rumour, known: Rumour | undefined): boolean {
  if (known === undefined || rumour.incarnation > known.incarnation) return true;
  return rumour.incarnation === known.incarnation && rank[rumour.kind] > rank[known.kind];
}
