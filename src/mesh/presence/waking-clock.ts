/**
 * A clock that counts only the time during which this process was running. A long gap between two ticks counts as one
 * tick, so the clock pauses while the node is stopped, and slows down while it is overloaded.
 */
export class WakingClock {
  readonly #tickMs: number;
  #awake = 0;
  #tickedAt: number | undefined;

  constructor(tickMs: number) {
    this.#tickMs = tickMs;
  }

  /** The current time on this clock, in milliseconds. */
  get now(): number {
    return this.#awake;
  }

  /**
   * Advances the clock, and returns by how many milliseconds this tick is late. Returns 0 if it is on time, or if the
   * wall clock was set back.
   */
  tick(now: number): number {
    const elapsed = Math.max(0, now - (this.#tickedAt ?? now));
    this.#tickedAt = now;
    const isLate = elapsed > 2 * this.#tickMs;
    this.#awake += isLate ? this.#tickMs : elapsed;
    return isLate ? elapsed - this.#tickMs : 0;
  }
}
