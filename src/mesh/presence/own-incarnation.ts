import type { PeerId } from "../../ids/ids.ts";
import type { Rumour, RumourKind } from "./rumour.ts";

export interface PresenceSelf {
  readonly peer: PeerId;
  /**
   * The initial incarnation number. It should be higher than in any earlier run of the daemon, so the start time is a
   * good choice. If the number is too low, it is raised as soon as a member reports this node as down.
   */
  readonly incarnation: number;
}

/** This node's incarnation number, with which it refutes rumours that it has failed or left. */
export class OwnIncarnation {
  readonly peer: PeerId;
  readonly #announceMs: number;
  #incarnation: number;
  #leaving = false;
  /** When this node last announced that it is alive, on the waking clock. */
  #announcedAt = Number.NEGATIVE_INFINITY;

  /**
   * `announceMs` is the minimum interval at which this node repeats its `alive` rumour for members that missed the
   * rumour.
   */
  constructor(self: PresenceSelf, announceMs: number) {
    this.peer = self.peer;
    this.#incarnation = self.incarnation;
    this.#announceMs = announceMs;
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  /**
   * Handles a report that this node is down in the given incarnation. The incarnation 0 means that the reporter knows
   * nothing about this node. Returns the `alive` rumour to spread, or undefined if no rumour is due. If the report
   * concerns the current incarnation or a higher one, the rumour has a new incarnation. Otherwise the current rumour is
   * repeated.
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
