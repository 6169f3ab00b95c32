import { messageOf } from "#errors/microceph-error.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import { claimReplySchema, type LobbyRequest, lobbyVersion } from "../lobby/messages.ts";
import {
  type Attempt,
  type AttemptStep,
  newAttempt,
  withAnswer,
  withConfirming,
  withRequestSent,
} from "./attempt.ts";
import { founderClaim } from "./claim-proof.ts";
import type { Context, Role } from "./context.ts";
import { toReachedNode } from "./election.ts";
import type { Founding } from "./lifecycle.ts";
import { isEligible, isSeen } from "./neighbours.ts";
import { choosePublicNetwork, type NetworkChoice } from "./public-network.ts";

/** The role of a node that is creating a cluster. It claims the fresh nodes, asks them to confirm, and commits. */
export class FounderRole implements Role {
  readonly #context: Context;
  readonly #onGiveUp: (failed: boolean) => void;
  #attempt: Attempt | null = null;
  #lastStep: AttemptStep | null = null;

  /**
   * `onGiveUp` is called when an attempt ends without creating a cluster. Its argument `failed` is false if the attempt
   * only gave way to an existing cluster or to another founder.
   */
  constructor(context: Context, onGiveUp: (failed: boolean) => void) {
    this.#context = context;
    this.#onGiveUp = onGiveUp;
  }

  step(): number | null {
    const state = this.#context.record.current;
    if (state.state !== "founding") return null;
    const { clock } = this.#context;
    const attempt = this.#attemptFor(state);
    const choice = this.#reachable(state.key.id, attempt);
    const step = this.#context.decisions.nextStep(attempt, {
      self: this.#context.self,
      now: clock.now(),
      listensUntil: this.#context.startedAt + this.#context.settings.quietMs,
      expect: this.#context.settings.expect,
      lobbyView: this.#context.lobbyView(),
      reachable: choice?.nodes ?? [],
    });
    this.#lastStep = step;
    switch (step.step) {
      case "claim":
        for (const peer of step.peers) this.#claim(state, peer);
        return step.wakeAt;
      case "confirm":
        this.#attempt = withConfirming(this.#attempt ?? attempt, clock.now());
        for (const peer of step.peers) this.#confirm(state.key.id, peer);
        return step.wakeAt;
      case "commit":
        this.#commit(state, step.acceptors, choice);
        return null;
      case "yield":
        this.giveUp(step.reason, step.backOff);
        return null;
    }
  }

  waitingFor(): string | null {
    const asked = [...(this.#attempt?.participants.values() ?? [])];
    const agreed = asked.filter(({ status }) => status === "accepted" || status === "confirmed").length;
    const phase = this.#lastStep?.step === "confirm" ? "to confirm" : "to agree";
    return `creating a cluster: ${agreed + 1} of ${asked.length + 1} nodes agreed, waiting for the others ${phase}`;
  }

  /**
   * Ends this founder's attempt to create a cluster. The method first stores the lifecycle state `fresh` on disk, and
   * only then tells the claimed nodes to drop their claims. If such a message is lost, the claimed node learns of the
   * end when it polls the status of its claim.
   */
  giveUp(reason: string, failed: boolean): void {
    const state = this.#context.record.current;
    if (state.state !== "founding") return;
    this.#context.become({ state: "fresh" }, reason);
    this.#onGiveUp(failed);
    this.releaseAll(state.key.id);
  }

  /** Sends a release to every node that was claimed in the current attempt. */
  releaseAll(cluster: ClusterId): void {
    const attempt = this.#attempt;
    this.#attempt = null;
    if (attempt === null || attempt.cluster !== cluster) return;
    for (const peer of attempt.participants.keys()) {
      this.#context.background("withdrawing an invitation to join the new cluster", async () => {
        await this.#context.ask(peer, {
          v: lobbyVersion,
          kind: "release",
          cluster,
          certificate: null,
          upTo: null,
        });
      });
    }
  }

  #attemptFor(state: Founding): Attempt {
    if (this.#attempt?.cluster !== state.key.id) {
      this.#attempt = newAttempt(state.key.id, this.#context.clock.now());
    }
    return this.#attempt;
  }

  /**
   * Chooses the public network for the new cluster, and returns it together with the nodes in it. The choice is the
   * subnet with the most nodes that are fresh or have accepted this attempt's claim.
   */
  #reachable(cluster: ClusterId, attempt: Attempt): NetworkChoice | undefined {
    const { clock, neighbours, interfaces } = this.#context;
    const now = clock.now();
    const nodes = neighbours().filter((one) => {
      if (!isSeen(one, now)) return false;
      const status = attempt.participants.get(one.peer)?.status;
      const holds = status === "accepted" || status === "confirmed";
      return holds || isEligible(one) || one.hello.claim?.cluster === cluster;
    });
    return choosePublicNetwork(interfaces(), nodes.map(toReachedNode));
  }

  #commit(state: Founding, acceptors: readonly PeerId[], choice: NetworkChoice | undefined): void {
    if (choice === undefined) return;
    const at = new Date(this.#context.clock.now()).toISOString();
    this.#attempt = null;
    this.#context.become(
      { state: "founded", key: state.key, name: state.name, acceptors, publicNetwork: choice.network, at },
      `${acceptors.length + 1} nodes agreed`,
    );
  }

  #claim(state: Founding, peer: PeerId): void {
    const request = founderClaim(state.key, state.name, this.#context.self, peer);
    this.#ask(state.key.id, peer, request, "accepted");
  }

  #confirm(cluster: ClusterId, peer: PeerId): void {
    this.#ask(cluster, peer, { v: lobbyVersion, kind: "confirm", cluster }, "confirmed");
  }

  #ask(cluster: ClusterId, peer: PeerId, request: LobbyRequest, status: "accepted" | "confirmed"): void {
    const { clock, log } = this.#context;
    this.#update(cluster, (attempt) => withRequestSent(attempt, peer, clock.now()));
    this.#context.background(request.kind, async () => {
      try {
        const reply = claimReplySchema.parse(await this.#context.ask(peer, request));
        if ("ok" in reply) {
          this.#update(cluster, (attempt) => withAnswer(attempt, peer, { status, lobbyView: reply }));
        } else {
          log.debug({ peer, kind: request.kind, reply }, "a node refused to join the new cluster");
          this.#update(cluster, (attempt) =>
            withAnswer(attempt, peer, { status: "refused", lobbyView: null }),
          );
        }
      } catch (error) {
        log.debug({ peer, kind: request.kind, reason: messageOf(error) }, "no answer");
        this.#update(cluster, (attempt) => withAnswer(attempt, peer, null));
      }
      this.#context.wake();
    });
  }

  /** Ignores a reply that arrives after its attempt has ended. */
  #update(cluster: ClusterId, change: (attempt: Attempt) => Attempt): void {
    if (this.#attempt?.cluster === cluster) this.#attempt = change(this.#attempt);
  }
}
