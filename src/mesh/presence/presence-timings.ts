/**
 * The timings of failure detection, in milliseconds on the waking clock. Poor local health lengthens some of them.
 *
 * `voteMs` (how long a witness's answer counts) must be shorter than `failedMs` (the silence before a member is
 * declared failed). Otherwise a member could be declared failed on the basis of an answer that predates the member's
 * last sign of life.
 */
export interface PresenceTimings {
  /** The interval between pings to a member. */
  readonly intervalMs: number;
  /**
   * When this node is asked as a witness, it answers that it reaches a member if it has heard from the member within
   * this time.
   */
  readonly reachedMs: number;
  /**
   * A member becomes `suspect` after it has been silent for this long, which is a little more than two ping intervals.
   */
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
  /** The time that a new member gets to start and to connect, before its silence counts. A sign of life ends it. */
  readonly joinMs: number;
  /**
   * After an alarm, the time that a member on a slow link gets to answer a ping, before its silence counts. It must
   * exceed `tickMs`, because the waking clock dates an alarm back to the last tick.
   */
  readonly alarmMs: number;
  /** How long a witness's answer counts. */
  readonly voteMs: number;
  /** The interval between two rounds of requests to witnesses. */
  readonly askMs: number;
  /**
   * The interval at which this node asks the witnesses again whether they reach an offline member. A witness that has
   * itself come back online within this time is asked more often, namely every `askMs`.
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
   * The time that a member gets to refute a `failed` rumour that did not arrive by gossip, but by comparing presence
   * views with a neighbour. This time is longer than `refuteMs`, because gossip may be broken. The refutation may then
   * also have to spread by such comparisons, which are slower than gossip.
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
    joinMs: 30 * intervalMs,
    alarmMs: 0.7 * intervalMs,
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
