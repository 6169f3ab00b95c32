import type { PeerId } from "#ids/ids.ts";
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
   * Handles another member's report that this node is down in the given incarnation. The incarnation 0 means that the
   * other member knows nothing about this node.
   *
   * Returns the `alive` rumour that refutes the report. If the report names this node's current incarnation or a higher
   * one, this node first raises its incarnation above the reported one. For an older report, the current rumour is
   * repeated, but at most once per `announceMs`. Returns undefined if there is no rumour to spread.
   */
  refute(incarnation: number, awake: number): Rumour | undefined {
    if (this.#leaving) return undefined;
    if (incarnation >= this.#incarnation) this.#incarnation = incarnation + 1;
    else if (awake - this.#announcedAt < this.#announceMs) return undefined;
    this.#announcedAt = awake;
    return this.record("alive");
  }

  /**
   * Returns the `left` rumour that announces this node's shutdown. From then on, this node no longer refutes rumours
   * that it is down.
   */
  leave(): Rumour {
    this.#leaving = true;
    return this.record("left");
  }

  record(kind: RumourKind = this.#leaving ? "left" : "alive"): Rumour {
    return { kind, peer: this.peer, incarnation: this.#incarnation, witnesses: [] };
  }
}
