import type { PeerId } from "../../ids/ids.ts";
import type { Rumour, RumourKind } from "./rumour.ts";

export interface PresenceSelf {
  readonly peer: PeerId;
  /** Should be higher than in earlier runs, as the start time is. If it is not, the first accusation raises it. */
  readonly incarnation: number;
}

/** This node's incarnation number, with which it refutes rumours that it has failed or left. */
export class OwnIncarnation {
  readonly peer: PeerId;
  readonly #announceMs: number;
  #incarnation: number;
  #leaving = false;
  /** On the waking clock. */
  #announcedAt = Number.NEGATIVE_INFINITY;

  /** `announceMs` is the minimum interval between repeated `alive` rumours for members that missed the previous one. */
  constructor(self: PresenceSelf, announceMs: number) {
    this.peer = self.peer;
    this.#incarnation = self.incarnation;
    this.#announceMs = announceMs;
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  /**
   * Handles a report that this node is down in the given incarnation, or is unknown (0). Returns the rumour to spread,
   * if any: a higher incarnation, or the current one again for members that missed it.
   */
  refute(incarnation: number, awake: number): Rumour | undefined {
    if (this.#leaving) return undefined;
    if (incarnation >= this.#incarnation) this.#incarnation = incarnation + 1;
    else if (awake - this.#announcedAt < this.#announceMs) return undefined;
    this.#announcedAt = awake;
    return this.record("alive");
  }

  /** Returns the `left` rumour for a shutdown. From then on, accusations are no longer refuted. */
  leave(): Rumour {
    this.#leaving = true;
    return this.record("left");
  }

  record(kind: RumourKind = this.#leaving ? "left" : "alive"): Rumour {
    return { kind, peer: this.peer, incarnation: this.#incarnation, witnesses: [] };
  }
}
