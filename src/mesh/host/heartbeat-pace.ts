/** The number of heartbeat intervals between two heartbeats on a slow link. */
export const slowIntervals = 5;
/** A slow heartbeat is sent at the last tick before it is due, even if that tick is this many intervals early. */
const earlyBy = 0.75;

/**
 * Decides when one link carries a heartbeat. Each heartbeat announces the number of intervals until the next one, so
 * the two ends never have to agree on the pace, and the sender may change it at any time.
 */
export class HeartbeatPace {
  readonly #intervalMs: number;
  #announced = 1;
  #sentAt = 0;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Call once per interval. Returns the number that a heartbeat must announce now, or undefined if none is due. */
  take(now: number, isSlow: boolean): number | undefined {
    const isEarly = now - this.#sentAt < (this.#announced - earlyBy) * this.#intervalMs;
    if (isSlow && this.#announced > 1 && isEarly) return undefined;
    this.#announced = isSlow ? slowIntervals : 1;
    this.#sentAt = now;
    return this.#announced;
  }
}
