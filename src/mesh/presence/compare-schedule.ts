/** Normally, a member compares its presence view with a neighbour's view once in this many ping intervals. */
const calmIntervals = 10;
/**
 * If a comparison of presence views reveals that gossip was lost, the next comparisons happen once per ping interval.
 * This is the number of those faster comparisons.
 */
const quickComparisons = 30;

/**
 * In a large cluster, each member periodically compares its view of all members' presence with a neighbour's view. This
 * class schedules these comparisons. If a comparison reveals news about any member, a gossip message must have been
 * lost, and the class makes the comparisons more frequent for a while. Without this speed-up, a false rumour of a
 * failure could circulate for a minute before its refutation arrived.
 */
export class CompareSchedule {
  readonly #intervalMs: number;
  #comparedAt = 0;
  #quickLeft = 0;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /**
   * Returns whether it is time to compare presence views with a neighbour. If so, the comparison is recorded as done.
   */
  take(now: number): boolean {
    const intervals = this.#quickLeft > 0 ? 1 : calmIntervals;
    if (Math.abs(now - this.#comparedAt) < intervals * this.#intervalMs) return false;
    this.#comparedAt = now;
    this.#quickLeft = Math.max(0, this.#quickLeft - 1);
    return true;
  }

  /** Call this when comparing views with a neighbour has changed the presence of any member. */
  broughtNews(): void {
    this.#quickLeft = quickComparisons;
  }
}
