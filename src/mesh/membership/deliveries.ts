import { messageOf } from "#errors/microceph-error.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import { newestFormat } from "#version/formats.ts";
import { hasExpired } from "../identity/certificate.ts";
import {
  claimReplySchema,
  type DecisionNumber,
  type LobbyRequest,
  lobbyVersion,
  plainReplySchema,
} from "../lobby/messages.ts";
import type { ClaimOutcome } from "./admission-facts.ts";
import type { Context } from "./context.ts";
import type { Admission } from "./lifecycle.ts";
import { admissionMessage } from "./lobby-responder.ts";

/**
 * Delivers claims, certificates and releases to other nodes' lobbies on behalf of the leader. The leader may be this
 * member, or another member that requests the delivery by RPC. Every delivery is idempotent.
 */
export class Deliveries {
  readonly #context: Context;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Sends a claim to a node whose admission the leader has reserved. The outcome `accepted` means that the node has
   * stored the claim on disk.
   */
  async claim(
    peer: PeerId,
    reservation: { readonly entry: EntryId; readonly number: DecisionNumber },
  ): Promise<ClaimOutcome> {
    const state = this.#context.record.current;
    if (state.state !== "member") return notAMember;
    if (hasExpired(state.certificate, this.#context.clock.now())) return certificateExpired;
    return this.#deliver(
      peer,
      {
        v: lobbyVersion,
        kind: "claim",
        as: "member",
        format: newestFormat,
        certificate: { ...state.certificate },
        clusterName: state.clusterName,
        ...reservation,
      },
      claimReplySchema,
    );
  }

  /** Delivers an admitted node's certificate to it. */
  async admit(peer: PeerId, { certificate, clusterName, contacts }: Admission): Promise<ClaimOutcome> {
    // A certificate is sent only to the node that it names.
    if (certificate.peer !== peer) return { outcome: "refused", code: "bad-proof" };
    const request = admissionMessage(
      "request",
      certificate,
      clusterName,
      contacts,
    ) as unknown as LobbyRequest;
    return this.#deliver(peer, request, plainReplySchema);
  }

  /**
   * Tells a node to drop its claim from this cluster. The node keeps a claim whose decision number is higher than
   * `upTo`.
   */
  async release(peer: PeerId, upTo: DecisionNumber | null): Promise<ClaimOutcome> {
    const state = this.#context.record.current;
    if (state.state !== "member") return notAMember;
    const { certificate } = state;
    return this.#deliver(
      peer,
      {
        v: lobbyVersion,
        kind: "release",
        cluster: certificate.cluster,
        certificate: { ...certificate },
        upTo: upTo === null ? null : { ...upTo },
      },
      plainReplySchema,
    );
  }

  async #deliver(
    peer: PeerId,
    request: LobbyRequest,
    schema: typeof claimReplySchema | typeof plainReplySchema,
  ): Promise<ClaimOutcome> {
    try {
      const reply = schema.parse(await this.#context.ask(peer, request));
      if ("ok" in reply) return { outcome: "accepted" };
      if ("refused" in reply && reply.refused === "listening")
        return { outcome: "later", inMs: reply.retryInMs ?? null };
      if ("refused" in reply) return { outcome: "refused", code: reply.refused };
      return { outcome: "unreachable", detail: reply.error };
    } catch (error) {
      return { outcome: "unreachable", detail: messageOf(error) };
    }
  }
}

// These two failures are caused by the delivering member, and not by the node that is being admitted. They are reported
// as `unreachable`, because the outcome `refused` would make the leader abandon that node's admission.
const notAMember: ClaimOutcome = { outcome: "unreachable", detail: "this node is not a member yet" };
const certificateExpired: ClaimOutcome = {
  outcome: "unreachable",
  detail: "the certificate of this member has expired and is being renewed",
};
