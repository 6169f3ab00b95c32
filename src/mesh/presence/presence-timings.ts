/**
 * The timings of failure detection, in milliseconds on the waking clock. Poor local health lengthens some of them.
 * `voteMs` must be shorter than `failedMs`, so that a witness's answer from before a member's last sign of life has
 * expired by the time the member can be declared failed.
 */
export interface PresenceTimings {
  /** The interval between pings to a member. */
  readonly intervalMs: number;
  /** As a witness, this node reports that it reaches a member that has been silent for less than this. */
  readonly reachedMs: number;
  /** The silence after which a member is suspect: a little more than two pings. */
  readonly suspectMs: number;
  /**
   * How long a member must be silent before it may be declared failed. The time is long enough to ask the witnesses
   * twice, and for the member's daemon to restart quickly.
   */
  readonly failedMs: number;
  /**
   * A longer replacement for `failedMs` in two cases: no witness is available, or this node has not heard from the
   * member since this node started (all nodes may be booting). Poor local health does not lengthen this time, because
   * it already includes a margin.
   */
  readonly aloneMs: number;
  /** How long a witness's answer counts. */
  readonly voteMs: number;
  /** The interval between two rounds of requests to witnesses. */
  readonly askMs: number;
  /**
   * The interval at which witnesses are asked again about an offline member. A witness that has itself just come back
   * online is asked more often (every `askMs`), until it has been back for this long.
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
   * Replaces `refuteMs` for a rumour that this node learned only by comparing views with a neighbour. Gossip may be
   * broken in that case, so the refutation may also have to spread by these slower comparisons.
   */
  readonly slowRefuteMs: number;
  /**
   * The number of witnesses that must also fail to reach a member before the member is declared failed. If fewer
   * witnesses are available, all available witnesses must fail to reach the member.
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
