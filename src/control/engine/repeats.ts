export interface RepeatsOptions {
  /** How often the same write may happen before the first pause. */
  readonly freeCount: number;
  readonly firstPauseMs: number;
  /** The pause needs a limit, because the leader does not notice every repair, such as a port that has become free. */
  readonly longestPauseMs: number;
}

/** The pause of a write that can wait is this part of the time for which the write has recurred, up to a day. */
const shareOfAge = 1 / 4;
const dayMs = 24 * 3_600_000;

export interface RepeatsDeps {
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
  /** A text that changes whenever something happens that could give a write another outcome. */
  readonly circumstances: () => string;
}

/**
 * Delays a write to the journal that keeps recurring although nothing has changed, because the journal is never pruned.
 * The pause doubles up to `longestPauseMs`. Any change of the circumstances ends all pauses, and restarts the counts.
 */
export class Repeats {
  readonly #options: RepeatsOptions;
  readonly #deps: RepeatsDeps;
  readonly #writes = new Map<
    string,
    { readonly count: number; readonly since: number; readonly dueAt: number }
  >();
  #circumstances = "";

  constructor(options: RepeatsOptions, deps: RepeatsDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  /**
   * Returns the milliseconds that the write must still wait. If the result is 0, the write has been counted. With
   * `canWait`, the pause keeps growing beyond `longestPauseMs`.
   */
  claim(key: string, canWait = false): number {
    const { freeCount, firstPauseMs, longestPauseMs } = this.#options;
    const now = this.#deps.now();
    const circumstances = this.#deps.circumstances();
    if (circumstances !== this.#circumstances) this.clear();
    this.#circumstances = circumstances;
    for (const [other, { dueAt }] of this.#writes)
      if (now - dueAt > longestPauseMs) this.#writes.delete(other);
    const before = this.#writes.get(key);
    if (before !== undefined && now < before.dueAt) return before.dueAt - now;
    const count = (before?.count ?? 0) + 1;
    const pauseMs = count < freeCount ? 0 : Math.min(longestPauseMs, firstPauseMs * 2 ** (count - freeCount));
    const since = before?.since ?? now;
    const longPauseMs = canWait && count >= freeCount ? Math.min(dayMs, (now - since) * shareOfAge) : 0;
    this.#writes.set(key, { count, since, dueAt: now + Math.max(pauseMs, longPauseMs) });
    return 0;
  }

  /** When the write's pause ends, unless the circumstances change; 0 if the write has no pause. */
  dueAt(key: string): number {
    return this.#writes.get(key)?.dueAt ?? 0;
  }

  clear(): void {
    this.#writes.clear();
  }
}
