/** The observations of one ping interval, from which this node scores its own health. */
export interface HealthRound {
  /** The number of members from which a sign of life was expected. */
  readonly watched: number;
  /** The number of those members that were silent. */
  readonly quiet: number;
}

const maxLagScore = 8;
/**
 * This limit is low enough that a node still declares a powered-off member failed after 10 s, regardless of packet
 * loss.
 */
const maxMissedScore = 3;
const factorPerPoint = 0.25;
const abstainFromScore = 2;

/**
 * Scores how likely this node is to be at fault itself (Lifeguard's local health, https://arxiv.org/abs/1707.00788).
 * The score rises when its own timer is late, when most members fall silent together, and when no witness answers. A
 * higher score lengthens this node's timeouts, and makes it abstain as a witness.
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

  /** Call once per ping interval of the waking clock. */
  round({ watched, quiet }: HealthRound): void {
    if (!this.#lateSinceRound) this.#lag = Math.max(0, this.#lag - 1);
    this.#lateSinceRound = false;
    // One silent member, or up to half of them, is explained by their own failure or by a network partition.
    const mostAreQuiet = quiet >= 2 && 2 * quiet > watched;
    const noWitness = this.#witnessesSilent >= 2 && this.#witnessesHeard === 0;
    this.#witnessesHeard = 0;
    this.#witnessesSilent = 0;
    const change = mostAreQuiet || noWitness ? 1 : -1;
    this.#missed = Math.min(maxMissedScore, Math.max(0, this.#missed + change));
  }

  /**
   * The factor on the timeout for declaring a member failed: 1 when healthy, 1.75 when this node hears no member, and
   * at most 3.75.
   */
  get timeoutFactor(): number {
    return 1 + factorPerPoint * (this.#lag + this.#missed);
  }

  /**
   * The factor on the timeout for suspecting a member. A suspicion does no harm, so only this node's own lag delays it.
   */
  get suspicionTimeoutFactor(): number {
    return 1 + factorPerPoint * this.#lag;
  }

  /** Whether this node should abstain from reporting that other members do not answer. */
  get shouldAbstain(): boolean {
    return this.#lag + this.#missed >= abstainFromScore;
  }
}
