import type { PeerId } from "#ids/ids.ts";
import type { PresenceState } from "./presence-member.ts";

export interface PresenceEntry {
  readonly state: PresenceState;
  /** When the member entered this state, in epoch milliseconds. */
  readonly since: number;
  /** The member's last sign of life in epoch milliseconds, or null if there was none since this node started. */
  readonly lastSeen: number | null;
}

export interface PresenceChange {
  readonly peer: PeerId;
  readonly from: PresenceState;
  readonly to: PresenceState;
  readonly reason: string;
}

/** A request to ask these witnesses whether they reach the member `about`. */
export interface WitnessCall {
  readonly about: PeerId;
  readonly witnesses: readonly PeerId[];
}

/**
 * Whether a witness reaches a member. Null if the witness abstains, because it does not know or its local health is
 * poor.
 */
export type Testimony = boolean | null;

/** The members that this node monitors in a large cluster. */
export interface Watch {
  readonly peers: ReadonlySet<PeerId>;
  /** Returns the members that monitor any given member. */
  readonly watchersOf: (peer: PeerId) => Iterable<PeerId>;
}
