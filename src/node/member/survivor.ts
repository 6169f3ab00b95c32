import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "../../errors/microceph-error.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { Poller } from "../poller.ts";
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
  /** The generation of the newest decision that this node has. */
  readonly generation: () => number;
  readonly ask: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  /**
   * Makes this node the only voter, and starts the given generation. After this node's etcd has been isolated from the
   * other voter, `isStill` checks again that continuing alone is safe. If it returns false, nothing is changed.
   */
  readonly continueAlone: (spec: {
    readonly generation: number;
    readonly lost: PeerId;
    /** The number of members that agree, including this one. */
    readonly agreed: number;
    readonly isStill: (etcd: OwnEtcd) => boolean;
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
 * would leave the cluster without a quorum, although nearly all members are online.
 */
export class Survivor extends Poller {
  protected readonly everyMs = 5_000;
  readonly #deps: SurvivorDeps;
  #ledTerm: number | null = null;
  #gone: { readonly peer: PeerId; readonly since: number } | null = null;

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
    const { self, isGone, members, now, log } = this.#deps;
    // An etcd that is a learner or is still starting does not answer.
    const etcd = await this.#deps.etcd().catch(() => null);
    if (etcd?.leads) this.#ledTerm = etcd.term;
    const isAlone = etcd !== null && !etcd.leads && !this.#deps.hasQuorum();
    const lost = isAlone ? lostPartner(self, etcd, this.#ledTerm) : null;
    if (lost === null || !isGone(lost)) {
      this.#gone = null;
      return;
    }
    if (this.#gone?.peer !== lost) this.#gone = { peer: lost, since: now() };
    if (now() - this.#gone.since < goneMs) return;
    const all = members();
    const agreeing = await this.#agreeing(all, lost, stopped);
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

  async #agreeing(members: readonly PeerId[], lost: PeerId, stopped: AbortSignal): Promise<Set<PeerId>> {
    const { self, ask, generation } = this.#deps;
    const others = members.filter((peer) => peer !== self && peer !== lost);
    const signal = AbortSignal.any([stopped, AbortSignal.timeout(requestTimeoutMs)]);
    // A member of an earlier version does not support the request, and counts as not agreeing.
    const replies = await Promise.allSettled(
      others.map(async (peer) => {
        const reply = survivorReply.parse(await ask(peer, { lost, generation: generation() }, signal));
        return reply.agrees ? [peer] : [];
      }),
    );
    return new Set(replies.flatMap((one) => (one.status === "fulfilled" ? one.value : [])));
  }
}
