import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { verifyCertificate, verifyTombstone } from "../identity/certificate.ts";
import { introduceReplySchema, lobbyVersion } from "../lobby/messages.ts";
import type { Context, Role } from "./context.ts";
import type { Member } from "./lifecycle.ts";
import { isSeen } from "./neighbours.ts";

/** The interval between introductions to another member while the mesh has no connection to it. */
const introduceIntervalMs = 30_000;
const maxConcurrentIntroductions = 4;

/**
 * The behaviour of a node that is a member. The node presents its certificate in the lobby of each visible member that
 * it has no mesh connection to. If this node has been removed from the cluster, it learns that from the replies.
 */
export class MemberRole implements Role {
  readonly #context: Context;
  readonly #introducedAt = new Map<PeerId, number>();
  readonly #inFlight = new Set<PeerId>();

  constructor(context: Context) {
    this.#context = context;
  }

  step(): number | null {
    const state = this.#context.record.current;
    const view = this.#context.memberView();
    if (state.state !== "member" || view === null) return null;
    const now = this.#context.clock.now();
    let wakeAt: number | null = null;
    for (const one of this.#context.neighbours()) {
      if (one.certificate?.cluster !== state.certificate.cluster || !isSeen(one, now)) continue;
      if (view.connected(one.peer)) {
        // The mesh is connected to this peer, so forget when this node last presented its certificate in the peer's
        // lobby. If the connection ends, this node then presents the certificate again without any delay. The peer's
        // reply tells this node whether it was removed from the cluster.
        this.#introducedAt.delete(one.peer);
        continue;
      }
      if (this.#inFlight.has(one.peer)) continue;
      const due = (this.#introducedAt.get(one.peer) ?? Number.NEGATIVE_INFINITY) + introduceIntervalMs;
      if (now >= due && this.#inFlight.size < maxConcurrentIntroductions)
        this.#introduce(state, one.peer, view.meshPort);
      else wakeAt = Math.min(wakeAt ?? Number.POSITIVE_INFINITY, Math.max(due, now + 1_000));
    }
    return wakeAt;
  }

  waitingFor(): string | null {
    return null;
  }

  #introduce(state: Member, peer: PeerId, meshPort: number | null): void {
    const { clock, log, self } = this.#context;
    this.#introducedAt.set(peer, clock.now());
    this.#inFlight.add(peer);
    this.#context.background("introduction", async () => {
      try {
        const reply = introduceReplySchema.parse(
          await this.#context.ask(peer, {
            v: lobbyVersion,
            kind: "introduce",
            certificate: { ...state.certificate },
            meshPort,
            succession: [...(this.#context.memberView()?.succession() ?? [])],
          }),
        );
        const { cluster } = state.certificate;
        if ("tombstone" in reply) {
          const tombstone = verifyTombstone(reply.tombstone, { cluster, peer: self });
          // A removed voter still knows the cluster's first key, and can forge a tombstone for any node. So accept a
          // tombstone only from a current member.
          const isFromMember = this.#context.memberView()?.isMember(peer) === true;
          if (isFromMember && tombstone !== undefined && isLater(tombstone, state.certificate))
            this.#becomeRemoved(tombstone);
        } else if ("ok" in reply) {
          const certificate = verifyCertificate(reply.certificate, { cluster, peer });
          const address = this.#context.neighbour(peer)?.address;
          if (certificate && address) {
            const { meshPort: port, succession } = reply;
            this.#context.hooks().onMemberIntroduced({ certificate, address, meshPort: port, succession });
          }
        }
      } catch (error) {
        log.debug({ peer, reason: messageOf(error) }, "could not introduce this member to another node");
      } finally {
        this.#inFlight.delete(peer);
      }
      this.#context.wake();
    });
  }

  #becomeRemoved(tombstone: NonNullable<ReturnType<typeof verifyTombstone>>): void {
    if (this.#context.record.current.state !== "member") return;
    this.#context.become(
      { state: "removed", tombstone },
      "a member presented proof that this node was removed",
    );
  }
}

interface Numbered {
  readonly generation: number;
  readonly decision: number;
}

export function isLater(a: Numbered, b: Numbered): boolean {
  return a.generation > b.generation || (a.generation === b.generation && a.decision > b.decision);
}
