/** The observations of one ping interval, from which this node scores its own health. */
export interface HealthRound {
  /** The number of members from which a sign of life was expected. */
  readonly watched: number;
  /** The number of those members that were silent. */
  readonly quiet: number;
}

const maxLagScore = 8;
/**
 * This node's local health score rises when other members fall silent or witnesses do not answer, and a higher score
 * lengthens its timeouts. This is the maximum for that part of the score. The maximum is low enough that a powered-off
 * member is still declared failed within 10 s, regardless of packet loss.
 */
const maxMissedScore = 3;
const factorPerPoint = 0.25;
const abstainFromScore = 2;

/**
 * Scores how likely it is that this node, and not another member, is the cause of missing replies (Lifeguard's local
 * health, https://arxiv.org/abs/1707.00788). The score rises when this node's timer is late, when most members fall
 * silent together, and when no witness answers. With a higher score, this node uses longer timeouts and abstains as a
 * witness.
 */
export class LocalHealth {
  #lag = 0;
  #missed = 0;
  #lateSinceRound = false;
  #witnessesHeard = 0;
  #witnessesSilent = 0;

  /** Records that a timer tick was late by this many ping intervals. */
  late(intervals: number): void {
    this.#lag = Math.min(maxLagScore, this.#lag + Math.ceil(intervals));
    this.#lateSinceRound = true;
  }

  /** Records whether a witness replied. The content of the reply does not matter. */
  witness(answered: boolean): void {
    if (answered) this.#witnessesHeard += 1;
    else this.#witnessesSilent += 1;
  }

  /** Updates the score. Call this once per ping interval, as measured on the waking clock. */
  round({ watched, quiet }: HealthRound): void {
    if (!this.#lateSinceRound) this.#lag = Math.max(0, this.#lag - 1);
    this.#lateSinceRound = false;
    // Suspect this node's own health only if at least two members, and more than half of all monitored members, are
    // silent. Fewer silent members are more likely to have failed, or to be behind a network partition.
    const mostAreQuiet = quiet >= 2 && 2 * quiet > watched;
    const noWitness = this.#witnessesSilent >= 2 && this.#witnessesHeard === 0;
    this.#witnessesHeard = 0;
    this.#witnessesSilent = 0;
    const change = mostAreQuiet || noWitness ? 1 : -1;
    this.#missed = Math.min(maxMissedScore, Math.max(0, this.#missed + change));
  }

  /**
   * The multiplier for the timeout after which a member is declared failed. It is 1 on a healthy node, and 1.75 on a
   * node that hears no other member. Late timers raise it further, up to 3.75.
   */
  get timeoutFactor(): number {
    return 1 + factorPerPoint * (this.#lag + this.#missed);
  }

  /**
   * The multiplier for the timeout after which a member becomes `suspect`. Only late timers on this node raise the
   * multiplier. Other signs of poor local health do not, because a false suspicion does no harm.
   */
  get suspicionTimeoutFactor(): number {
    return 1 + factorPerPoint * this.#lag;
  }

  /** Whether this node should abstain from reporting that other members do not answer. */
  get shouldAbstain(): boolean {
    return this.#lag + this.#missed >= abstainFromScore;
  }
}
