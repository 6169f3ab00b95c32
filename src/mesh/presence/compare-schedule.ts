/** The intervals between two comparisons while gossip delivers everything. */
const calmIntervals = 10;
/** After a comparison has brought news, this many follow at each interval. */
const quickComparisons = 30;

/**
 * When a member of a large cluster compares its view with a neighbour's. News from a comparison means that gossip was
 * lost. The member then compares more often, or an outdated verdict would spread for a minute before its refutation.
 */
export class CompareSchedule {
  readonly #intervalMs: number;
  #comparedAt = 0;
  #quickLeft = 0;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Whether a comparison is due. If so, it counts as made. */
  take(now: number): boolean {
    const intervals = this.#quickLeft > 0 ? 1 : calmIntervals;
    if (Math.abs(now - this.#comparedAt) < intervals * this.#intervalMs) return false;
    this.#comparedAt = now;
    this.#quickLeft = Math.max(0, this.#quickLeft - 1);
    return true;
  }

  /** A comparison has changed the state of a member. */
  broughtNews(): void {
    this.#quickLeft = quickComparisons;
  }
}
