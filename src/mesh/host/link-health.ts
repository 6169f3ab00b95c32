/** The number of missed heartbeats that a healthy link tolerates. A heartbeat is sent every second. */
const minSilentTicks = 3;
/**
 * The upper limit for the number of missed heartbeats that a link tolerates before it is closed. A link that has
 * recently been slow tolerates more missed heartbeats than a healthy link, up to this limit. A link can be slow on a
 * loaded host or during a long transfer.
 */
const maxSilentTicks = 6;
/** The limit while this node is itself late. A new connection would cost both ends far more than waiting does. */
const overloadedSilentTicks = 15;
const decay = 0.1;

/**
 * Detects a dead connection. Silence is counted in ticks of the local heartbeat timer, and not in elapsed time. A pause
 * of this process, or a sleep of the machine, therefore counts as only one tick. The peer's buffered heartbeats are
 * read before the next tick, so a healthy connection is not closed.
 */
export class LinkHealth {
  #silentTicks = 0;
  /** The longest recent silence, in ticks, after which the peer's heartbeats resumed. */
  #longestRecentSilence = 0;

  /** Call when a heartbeat arrives from the peer, with the number of intervals until its next one. */
  recordHeartbeat(intervals = 1): void {
    this.#longestRecentSilence = Math.max(this.#silentTicks, this.#longestRecentSilence - decay);
    this.#silentTicks = 1 - intervals;
  }

  /** Call once per heartbeat interval. Returns whether the link should be closed. */
  tick(isLate = false): boolean {
    this.#silentTicks += 1;
    if (isLate) return this.#silentTicks > overloadedSilentTicks;
    return (
      this.#silentTicks > Math.min(maxSilentTicks, Math.max(minSilentTicks, 2 * this.#longestRecentSilence))
    );
  }
}
