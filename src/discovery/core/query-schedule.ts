/** The range of the random delay before the first query (RFC 6762 section 5.2). */
const firstWaitMs = { from: 20, to: 120 };
const firstIntervalMs = 1_000;
const longestIntervalMs = 60 * 60 * 1_000;

/** A random delay before a query, so that hosts that react to the same event do not all query at once. */
export const firstWait = (random: () => number): number =>
  firstWaitMs.from + random() * (firstWaitMs.to - firstWaitMs.from);

/** The schedule of a continuous query: after 20–120 ms, and then at intervals of 1 s, 2 s, 4 s … up to 60 minutes. */
export class QuerySchedule {
  readonly #random: () => number;
  #at: number;
  #interval = firstIntervalMs;

  constructor(now: number, random: () => number) {
    this.#random = random;
    this.#at = now + firstWait(this.#random);
  }

  due(): number {
    return this.#at;
  }

  /** Returns whether a query is due, and if so schedules the next one. */
  step(now: number): boolean {
    if (now < this.#at) return false;
    this.#at = now + this.#interval;
    this.#interval = Math.min(this.#interval * 2, longestIntervalMs);
    return true;
  }

  restart(now: number): void {
    this.#at = now + firstWait(this.#random);
    this.#interval = firstIntervalMs;
  }
}
