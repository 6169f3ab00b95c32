/** The minimum interval between writes of this node's facts. Changes in between are combined into one write. */
export const factsIntervalMs = 1_000;
/**
 * If another member overwrites this node's facts, this node writes its facts again, but at most once in this interval.
 */
export const healIntervalMs = 30_000;

/**
 * Throttles the writes of this node's facts. A change is written immediately if the interval has passed since the last
 * write. Otherwise the latest facts are written when the interval ends.
 */
export class FactsWriter<Facts> {
  readonly #write: (facts: Facts) => void;
  readonly #now: () => number;
  readonly #onError: (error: unknown) => void;
  #latest: { readonly facts: Facts } | undefined;
  #pending = false;
  #timer: NodeJS.Timeout | undefined;
  #dueAt = Number.POSITIVE_INFINITY;
  #lastWrite = Number.NEGATIVE_INFINITY;

  constructor(deps: { write: (facts: Facts) => void; now: () => number; onError: (error: unknown) => void }) {
    this.#write = deps.write;
    this.#now = deps.now;
    this.#onError = deps.onError;
  }

  /** If the facts are written immediately, an error of that write is thrown. */
  set(facts: Facts): void {
    this.#latest = { facts };
    this.#pending = true;
    const wait = this.#untilAfter(factsIntervalMs);
    if (wait <= 0) this.#flush();
    else this.#arm(wait);
  }

  /** Writes pending facts now, for a caller that needs them in the document. Throws if the write fails. */
  flush(): void {
    if (this.#pending) this.#flush();
  }

  /**
   * Schedules a rewrite of this node's facts, because another member has overwritten them. The rewrite happens no
   * earlier than `healIntervalMs` after the last write.
   */
  heal(): void {
    if (this.#latest === undefined) return;
    this.#pending = true;
    this.#arm(Math.max(0, this.#untilAfter(healIntervalMs)));
  }

  /** Writes pending facts, and schedules no further writes. */
  stop(): void {
    if (this.#pending) this.#flush();
    this.#disarm();
    this.#latest = undefined;
  }

  /**
   * The time until `intervalMs` has passed since the last write. It never exceeds the interval, even if the clock was
   * set back.
   */
  #untilAfter(intervalMs: number): number {
    return Math.min(intervalMs, this.#lastWrite + intervalMs - this.#now());
  }

  #arm(wait: number): void {
    const at = this.#now() + wait;
    if (at >= this.#dueAt) return;
    this.#disarm();
    this.#dueAt = at;
    this.#timer = setTimeout(() => {
      this.#dueAt = Number.POSITIVE_INFINITY;
      try {
        this.#flush();
      } catch (error) {
        this.#onError(error);
        // The write probably failed because the disk is full. Keep the facts pending, and retry the write later.
        this.#pending = true;
        this.#arm(healIntervalMs);
      }
    }, wait);
    this.#timer.unref();
  }

  #disarm(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#dueAt = Number.POSITIVE_INFINITY;
  }

  #flush(): void {
    this.#disarm();
    this.#pending = false;
    if (this.#latest === undefined) return;
    this.#lastWrite = this.#now();
    this.#write(this.#latest.facts);
  }
}
