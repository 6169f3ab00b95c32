import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { Poller } from "../../poller.ts";
import { isAgreed, lostPartner, type OwnEtcd } from "./survivor-plan.ts";

/** The request with which the survivor of two voters asks each member whether the other voter is lost. */
export const survivorRequest = z.object({
  lost: z.custom<PeerId>(isPeerId, "not a PeerId"),
  /** The generation of the newest decision that the survivor has. */
  generation: z.int().min(0),
});
const survivorReply = z.object({ agrees: z.boolean() });

export interface SurvivorDeps {
  readonly self: PeerId;
  /** The status of this member's etcd; null if no etcd is running. */
  readonly etcd: () => Promise<OwnEtcd | null>;
  readonly hasQuorum: () => boolean;
  readonly members: () => readonly PeerId[];
  /** Whether a member is unreachable for a reason other than maintenance. */
  readonly isGone: (peer: PeerId) => boolean;
  /** If this node is one of two voters, and an open decision removes the other one, that voter; otherwise null. */
  readonly leavingPartner: () => PeerId | null;
  /** The generation of the newest decision that this node has. */
  readonly generation: () => number;
  readonly ask: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  /**
   * Makes this node the only voter, and starts the given generation. After this node's etcd has been isolated from the
   * other voter, `isStill` checks again that continuing alone is safe. If it returns false, nothing is changed.
   */
  readonly continueAlone: (spec: {
    readonly generation: number;
    /** Null if the other voter is online, and has given up its role. */
    readonly lost: PeerId | null;
    /** The number of members that agree, including this one. */
    readonly agreed: number;
    readonly isStill?: (etcd: OwnEtcd) => boolean;
  }) => Promise<void>;
  /** A monotonic clock, in milliseconds. */
  readonly now: () => number;
  readonly log: Logger;
}

const requestTimeoutMs = 3_000;
/**
 * How long the other of two voters must have been unreachable before this voter continues alone. A daemon that is
 * merely restarting is back sooner. If the other voter was the leader, its last actions have also ended by then.
 */
export const goneMs = 30_000;

/**
 * If one of exactly two voters is lost, lets the remaining voter continue alone, provided that this is safe. A cluster
 * that grows from one voter to three has two voters for a moment. Without this class, losing a voter at that moment
 * would leave the cluster without a quorum, although nearly all members are online. The same holds for a cluster that
 * shrinks to one voter (see `#completeRemoval`).
 */
export class Survivor extends Poller {
  protected readonly everyMs = 5_000;
  readonly #deps: SurvivorDeps;
  #ledTerm: number | null = null;
  #gone: { readonly peer: PeerId; readonly isOffline: boolean; readonly since: number } | null = null;

  constructor(deps: SurvivorDeps) {
    super();
    this.#deps = deps;
  }

  protected poll(signal: AbortSignal): Promise<void> {
    return this.#check(signal).catch((error) =>
      this.#deps.log.warn(
        { error: messageOf(error) },
        "the other voter is lost, and this node has not yet been able to take over as the only voter",
      ),
    );
  }

  async #check(stopped: AbortSignal): Promise<void> {
    const { self, isGone, members, log } = this.#deps;
    const leaving = this.#deps.hasQuorum() ? null : this.#deps.leavingPartner();
    if (leaving !== null && !isGone(leaving)) return this.#completeRemoval(leaving, stopped);
    // An etcd that is a learner or is still starting does not answer.
    const etcd = await this.#deps.etcd().catch(() => null);
    if (etcd?.leads) this.#ledTerm = etcd.term;
    const isAlone = etcd !== null && !etcd.leads && !this.#deps.hasQuorum();
    const lost = isAlone ? lostPartner(self, etcd, this.#ledTerm) : null;
    if (lost === null || !isGone(lost)) {
      this.#gone = null;
      return;
    }
    if (!this.#hasLasted(lost)) return;
    const all = members();
    const others = all.filter((peer) => peer !== self && peer !== lost);
    const agreeing = await this.#agreeing(others, lost, stopped);
    if (!isAgreed(self, all, agreeing) || stopped.aborted) return;
    const agreed = agreeing.size + 1;
    log.warn(
      { lost, agreed, members: all.length },
      "one of two voters is lost: this node continues as the only voter",
    );
    const isStill = (then: OwnEtcd): boolean =>
      lostPartner(self, then, this.#ledTerm) === lost && !then.leads;
    await this.#deps.continueAlone({ generation: this.#deps.generation() + 1, lost, agreed, isStill });
    this.#gone = null;
  }

  /** Whether this voter has been waiting for the other voter for `goneMs`. The first call starts that time. */
  #hasLasted(peer: PeerId): boolean {
    const now = this.#deps.now();
    const isOffline = this.#deps.isGone(peer);
    if (this.#gone?.peer !== peer || this.#gone.isOffline !== isOffline)
      this.#gone = { peer, isOffline, since: now };
    return now - this.#gone.since >= goneMs;
  }

  /**
   * Continues alone if the other voter confirms that it has applied its own removal, and has given up its etcd.
   *
   * etcd writes its commit index to disk only with the next entry. If it is killed right after it has removed the other
   * of two voters, it forgets that the removal was committed, and waits for that voter forever. It does not answer
   * clients meanwhile. Each decision needed both voters, so this voter's log has them all. A decision that was committed
   * together with the removal may be dropped, and is superseded by the new generation.
   */
  async #completeRemoval(removed: PeerId, stopped: AbortSignal): Promise<void> {
    const { generation, log } = this.#deps;
    if (!this.#hasLasted(removed)) return;
    if ((await this.#agreeing([removed], removed, stopped)).size === 0 || stopped.aborted) return;
    log.warn({ removed }, "etcd has forgotten the removal of the other voter: this node continues alone");
    await this.#deps.continueAlone({ generation: generation() + 1, lost: null, agreed: 2 });
    this.#gone = null;
  }

  async #agreeing(others: readonly PeerId[], lost: PeerId, stopped: AbortSignal): Promise<Set<PeerId>> {
    const { ask, generation } = this.#deps;
    const signal = AbortSignal.any([stopped, AbortSignal.timeout(requestTimeoutMs)]);
    // A member that does not answer counts as not agreeing.
    const replies = await Promise.allSettled(
      others.map(async (peer) => {
        const reply = survivorReply.parse(await ask(peer, { lost, generation: generation() }, signal));
        return reply.agrees ? [peer] : [];
      }),
    );
    return new Set(replies.flatMap((one) => (one.status === "fulfilled" ? one.value : [])));
  }
}
