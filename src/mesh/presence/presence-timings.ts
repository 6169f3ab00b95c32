/**
 * The timings of failure detection, in milliseconds on the waking clock, before poor local health lengthens them.
 * `voteMs` is shorter than `failedMs`, so a witness's answer from before the last sign of life never counts.
 */
export interface PresenceTimings {
  /** The interval between pings to a member. */
  readonly intervalMs: number;
  /** As a witness, this node reports that it reaches a member that has been silent for less than this. */
  readonly reachedMs: number;
  /** The silence after which a member is suspect: a little more than two pings. */
  readonly suspectMs: number;
  /**
   * The silence after which a member may be declared failed. It allows for two rounds of witnesses and a quick restart.
   */
  readonly failedMs: number;
  /**
   * The minimum silence before a member is declared failed if no witness is available, or if the member has not been
   * seen since this node started (all nodes may be booting). Poor local health does not lengthen it, because it already
   * includes a margin.
   */
  readonly aloneMs: number;
  /** How long a witness's answer counts. */
  readonly voteMs: number;
  /** The interval between two rounds of requests to witnesses. */
  readonly askMs: number;
  /**
   * The interval between rounds for an offline member. A witness that has just returned is asked at every `askMs` for
   * this long.
   */
  readonly recheckMs: number;
  /**
   * The interval between ticks. A gap of more than twice this means that this node slept, was stopped, or had no CPU
   * time.
   */
  readonly tickMs: number;
  /**
   * The minimum interval at which this node repeats its `alive` rumour for members that consider it offline or unknown.
   */
  readonly announceMs: number;
  /** The time that a member gets to refute a `failed` rumour before this node accepts the rumour. */
  readonly refuteMs: number;
  /**
   * Like `refuteMs`, for a rumour that came only from a comparison. Gossip may be down, so the refutation also has to
   * come that way.
   */
  readonly slowRefuteMs: number;
  /**
   * The number of witnesses that must also fail to reach a member before it is declared failed. If fewer exist, all of
   * them.
   */
  readonly witnessesNeeded: number;
}

export function timingsFor(intervalMs: number): PresenceTimings {
  return {
    intervalMs,
    reachedMs: 1.5 * intervalMs,
    suspectMs: 2.2 * intervalMs,
    failedMs: 5 * intervalMs,
    aloneMs: 8 * intervalMs,
    voteMs: 3 * intervalMs,
    askMs: intervalMs,
    recheckMs: 10 * intervalMs,
    tickMs: 0.25 * intervalMs,
    announceMs: 10 * intervalMs,
    refuteMs: 1.5 * intervalMs,
    slowRefuteMs: 30 * intervalMs,
    witnessesNeeded: 2,
  };
}
