import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { verifyCertificate } from "../identity/certificate.ts";
import { type ClaimStatusReply, claimStatusReplySchema, lobbyVersion } from "../lobby/messages.ts";
import { hasClaimTimedOut } from "./claim-decision.ts";
import type { Context, Role } from "./context.ts";
import type { HeldClaim } from "./lifecycle.ts";
import { provenClusters } from "./neighbours.ts";
import { protocolTimes } from "./settings.ts";

/** The number of members that are polled for the claim's status at a time. */
const maxConcurrentPolls = 2;

/**
 * The role of a claimed node. It waits to be admitted, polls the status of its claim, and becomes fresh if the claim
 * fails.
 */
export class ClaimedRole implements Role {
  readonly #context: Context;
  /** When this node last heard from the founder or the cluster that claimed it. */
  #heardAt: number;
  #askedAt = 0;
  #asking = 0;
  #turn = 0;
  #lastAnswer: string | null = null;

  constructor(context: Context) {
    this.#context = context;
    this.#heardAt = context.startedAt;
  }

  /** Call when a request or reply arrives from the founder or the cluster that claimed this node. */
  heard(): void {
    this.#heardAt = this.#context.clock.now();
  }

  /** Call when this node has accepted a new claim. */
  begin(): void {
    this.heard();
    this.#askedAt = this.#context.clock.now();
    this.#lastAnswer = null;
  }

  step(): number | null {
    const state = this.#context.record.current;
    if (state.state !== "claimed") return null;
    const { clock } = this.#context;
    const now = clock.now();
    const claim = state.claim;
    const canTimeOut = claim.by === "founder" && !claim.confirmed;
    if (hasClaimTimedOut(claim, this.#heardAt, now)) {
      this.#release("the node that was creating the cluster has not answered for 30 s");
      return null;
    }
    if (this.#asking === 0 && now - this.#askedAt >= protocolTimes.pollMs) {
      this.#askedAt = now;
      for (const peer of this.#peersToPoll(claim)) this.#pollStatus(claim, peer);
    }
    const timeoutAt = canTimeOut ? this.#heardAt + protocolTimes.founderSilenceMs : Number.POSITIVE_INFINITY;
    return Math.min(timeoutAt, this.#askedAt + protocolTimes.pollMs + this.#context.random() * 200);
  }

  waitingFor(): string | null {
    const state = this.#context.record.current;
    if (state.state !== "claimed") return null;
    const { claim } = state;
    const cluster = `cluster ${claim.name} (${claim.cluster})`;
    const silent = Math.round((this.#context.clock.now() - this.#heardAt) / 1000);
    const answer = this.#lastAnswer === null ? "" : `; last answer: ${this.#lastAnswer}`;
    if (claim.by === "member")
      return `this node has agreed to join ${cluster} and is waiting to be admitted${answer}`;
    const founder = this.#context.neighbour(claim.founder)?.hello.name ?? "?";
    const who = `${founder} (…${claim.founder.slice(-6)})`;
    const silence = silent > 5 ? ` (no answer for ${silent} s)` : "";
    if (!claim.confirmed)
      return `this node has agreed to join ${cluster}, which ${who} is creating${silence}`;
    return (
      `this node has committed to ${cluster} and is waiting to be admitted by the cluster's founder ${who}${silence}${answer}; ` +
      "if the founder is permanently lost, run `microceph mesh release` here"
    );
  }

  /**
   * Picks up to two peers to ask for the status of the claim. The candidates are the founder and the nodes that have
   * presented a certificate of the cluster. Successive calls rotate through the candidates.
   */
  #peersToPoll(claim: HeldClaim): PeerId[] {
    const { clock, neighbours, neighbour } = this.#context;
    const proven = provenClusters(neighbours(), clock.now()).find(({ id }) => id === claim.cluster);
    const candidates = new Set<PeerId>(proven?.members ?? []);
    if (claim.by === "founder" && neighbour(claim.founder) !== undefined) candidates.add(claim.founder);
    const all = [...candidates].sort();
    this.#turn += 1;
    return all.slice(0, maxConcurrentPolls).map((_, i) => all[(this.#turn + i) % all.length] as PeerId);
  }

  #pollStatus(claim: HeldClaim, peer: PeerId): void {
    this.#asking += 1;
    this.#context.background("asking the cluster whether it still intends to admit this node", async () => {
      try {
        const reply = claimStatusReplySchema.parse(
          await this.#context.ask(peer, {
            v: lobbyVersion,
            kind: "claim-status",
            cluster: claim.cluster,
            number: claim.by === "member" ? claim.number : null,
          }),
        );
        if ("status" in reply) this.#answered(claim, peer, reply);
      } catch (error) {
        this.#context.log.debug(
          { peer, reason: messageOf(error) },
          "the cluster that invited this node did not confirm the invitation",
        );
      } finally {
        this.#asking -= 1;
      }
      this.#context.wake();
    });
  }

  #answered(asked: HeldClaim, peer: PeerId, reply: ClaimStatusReply): void {
    const state = this.#context.record.current;
    // Ignore the reply if this node's claim has changed while the request was in flight. The node may have confirmed
    // the claim, accepted a newer claim, or become a member.
    if (state.state !== "claimed" || state.claim !== asked) return;
    if (asked.by === "member" || peer === asked.founder) this.heard();
    this.#lastAnswer = reply.status;
    if (reply.status === "unknown")
      this.#release("the cluster has no record of having invited this node to join");
    if (reply.status !== "admitted") return;
    const { self } = this.#context;
    const certificate = verifyCertificate(reply.certificate, { cluster: asked.cluster, peer: self });
    if (certificate === undefined) return;
    this.#context.become(
      { state: "member", certificate, clusterName: reply.clusterName, contacts: reply.contacts },
      "admitted",
    );
  }

  #release(reason: string): void {
    this.#context.become({ state: "fresh" }, reason);
  }
}
