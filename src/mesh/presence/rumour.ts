import type { PeerId } from "#ids/ids.ts";

export type RumourKind = "alive" | "suspect" | "failed" | "left";

/** A statement about one member's state, which members gossip to each other. */
export interface Rumour {
  readonly kind: RumourKind;
  readonly peer: PeerId;
  /**
   * The incarnation of `peer` that the rumour refers to. A rumour with a higher incarnation is newer. Only `peer`
   * itself raises its incarnation.
   */
  readonly incarnation: number;
  /** The witnesses that confirmed a suspicion or failure, excluding the member that created the rumour. */
  readonly witnesses: readonly PeerId[];
}

/**
 * Of two rumours about the same incarnation of a member, the rumour with the higher rank wins. An `alive` rumour can
 * therefore refute another rumour only with a higher incarnation.
 */
const rank: Readonly<Record<RumourKind, number>> = { alive: 0, suspect: 1, failed: 2, left: 3 };

export function supersedes(rumour: Rumour, known: Rumour | undefined): boolean {
  if (known === undefined || rumour.incarnation > known.incarnation) return true;
  return rumour.incarnation === known.incarnation && rank[rumour.kind] > rank[known.kind];
}
