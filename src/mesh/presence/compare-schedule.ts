/** The number of ping intervals between two comparisons while no gossip is being lost. */
const calmIntervals = 10;
/** After a comparison has changed a member's state, this many comparisons follow, one per ping interval. */
const quickComparisons = 30;

/**
 * Schedules when a member of a large cluster compares its view with a neighbour's. If a comparison changes a state,
 * gossip was lost. The member then compares more often, or an outdated verdict would spread for a minute before its
 * refutation.
 */
export class CompareSchedule {
  readonly #intervalMs: number;
  #comparedAt = 0;
  #quickLeft = 0;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Returns whether a comparison is due, and if so records it as done. */
  take(now: number): boolean {
    const intervals = this.#quickLeft > 0 ? 1 : calmIntervals;
    if (Math.abs(now - this.#comparedAt) < intervals * this.#intervalMs) return false;
    this.#comparedAt = now;
    this.#quickLeft = Math.max(0, this.#quickLeft - 1);
    return true;
  }

  /** Call when a comparison has changed the state of a member. */
  broughtNews(): void {
    this.#quickLeft = quickComparisons;
  }
}
