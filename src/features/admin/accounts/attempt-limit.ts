/** Strangers choose the keys, so their number is bounded. */
const maxKeys = 4096;

export interface Rate {
  /** The attempts that are allowed at once. */
  readonly burst: number;
  /** After the burst, one more attempt is allowed in each interval. */
  readonly intervalMs: number;
}

/** Limits the attempts for each key, with the generic cell rate algorithm. */
export class AttemptLimit {
  readonly #rate: Rate;
  readonly #steadyNow: () => number;
  /** When each key has its whole burst again. */
  readonly #recoveredAt = new Map<string, number>();

  constructor(rate: Rate, steadyNow: () => number) {
    this.#rate = rate;
    this.#steadyNow = steadyNow;
  }

  /** How long the key must wait for its next attempt; 0 if it need not wait. */
  waitMs(key: string): number {
    const { burst, intervalMs } = this.#rate;
    const debt = (this.#recoveredAt.get(key) ?? -Infinity) - this.#steadyNow();
    return Math.max(0, debt - (burst - 1) * intervalMs);
  }

  take(key: string): void {
    const from = Math.max(this.#recoveredAt.get(key) ?? -Infinity, this.#steadyNow());
    this.#recoveredAt.set(key, from + this.#rate.intervalMs);
    if (this.#recoveredAt.size <= maxKeys) return;
    // Dropping the key with the fewest attempts keeps a flood of new keys from unblocking a blocked key.
    const [mildest] = [...this.#recoveredAt].reduce((a, b) => (a[1] <= b[1] ? a : b));
    this.#recoveredAt.delete(mildest);
  }

  /** Returns an attempt that turned out to be legitimate. */
  refund(key: string): void {
    const at = this.#recoveredAt.get(key);
    if (at !== undefined) this.#recoveredAt.set(key, at - this.#rate.intervalMs);
  }
}
