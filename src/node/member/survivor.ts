import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "../../errors/microceph-error.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { Poller } from "../poller.ts";
import { isAgreed, lostPartner, type OwnEtcd } from "./survivor-plan.ts";

/** Asked of each member by the one that is left of two voters. */
export const survivorRequest = z.object({
  lost: z.custom<PeerId>(isPeerId, "not a PeerId"),
  /** Of the newest decision that it knows. */
  generation: z.int().min(0),
});
const survivorReply = z.object({ agrees: z.boolean() });

export interface SurvivorDeps {
  readonly self: PeerId;
  /** Null while this member has no etcd that runs. */
  readonly etcd: () => Promise<OwnEtcd | null>;
  readonly hasQuorum: () => boolean;
  readonly members: () => readonly PeerId[];
  /** It does not answer, and not because it is maintained. */
  readonly isGone: (peer: PeerId) => boolean;
  /** Of the newest decision that is known here. */
  readonly generation: () => number;
  readonly ask: (peer: PeerId, body: Json, signal: AbortSignal) => Promise<Json>;
  /** Go on alone under this generation, if `isStill` holds once nobody reaches the own etcd any more. */
  readonly continueAlone: (spec: {
    readonly generation: number;
    readonly lost: PeerId;
    /** Members that agree, this one included. */
    readonly agreed: number;
    readonly isStill: (etcd: OwnEtcd) => boolean;
  }) => Promise<void>;
  /** A clock that nobody sets. */
  readonly now: () => number;
  readonly log: Logger;
}

const requestTimeoutMs = 3_000;
/**
 * Milliseconds for which the other voter must have been gone: a daemon that restarts is back before, and what a former
 * holder of the lease had begun has ended.
 */
export const goneMs = 30_000;

/**
 * A cluster that grows from one voter to three has two for a moment. Where one of them is lost just then, nothing could
 * be decided any more although nearly all members are there: the one that is left goes on alone, if that is safe.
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
    // One that is a learner, or starts, does not answer.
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
    // One of an earlier version does not know the question, and does not count.
    const replies = await Promise.allSettled(
      others.map(async (peer) => {
        const reply = survivorReply.parse(await ask(peer, { lost, generation: generation() }, signal));
        return reply.agrees ? [peer] : [];
      }),
    );
    return new Set(replies.flatMap((one) => (one.status === "fulfilled" ? one.value : [])));
  }
}
