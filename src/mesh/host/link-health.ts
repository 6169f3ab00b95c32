/** Silence that is let pass on a good link, in pulses; one is sent each second. */
const minSilentTicks = 3;
/** The most, for a link that has been slow before: a loaded host, a long transfer on a thin line. */
const maxSilentTicks = 6;
const decay = 0.1;

/**
 * Whether a connection still lives, counted in our own pulses and not in time: after this process was stopped
 * or the machine slept, one tick passes before what came meanwhile is read, and nothing is cut wrongly.
 */
export class LinkHealth {
  #silentTicks = 0;
  /** Longest recent silence that ended well. */
  #longestRecentSilence = 0;

  /** A pulse of the other end came. */
  recordHeartbeat(): void {
    this.#longestRecentSilence = Math.max(this.#silentTicks, this.#longestRecentSilence - decay);
    this.#silentTicks = 0;
  }

  /** One pulse interval went by here. Returns whether the link is to be given up. */
  tick(): boolean {
    this.#silentTicks += 1;
    return (
      this.#silentTicks > Math.min(maxSilentTicks, Math.max(minSilentTicks, 2 * this.#longestRecentSilence))
    );
  }
}
