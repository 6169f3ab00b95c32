import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type MemberCertificate, verifyCertificate } from "../identity/certificate.ts";
import {
  type AdmitRequest,
  type ClaimStatusRequest,
  type ConfirmRequest,
  type Contact,
  type FounderClaimRequest,
  frameBytes,
  type HelloReply,
  type IntroduceRequest,
  type LobbyRequest,
  lobbyVersion,
  type MemberClaimRequest,
  maxContactAddresses,
  maxContacts,
  maxLobbyFrameBytes,
  type RefusalCode,
  type ReleaseRequest,
  type TokenProofRequest,
} from "../lobby/messages.ts";
import { isFounderClaimProved } from "./claim-proof.ts";
import { claimStatus } from "./claim-status.ts";
import type { Context, LobbyCaller } from "./context.ts";
import type { HeldClaim } from "./lifecycle.ts";
import { isLater } from "./member-role.ts";
import { formatOfNode, provenClusters, seenFoundings } from "./neighbours.ts";
import { outdatedNodesReason } from "./outdated-nodes.ts";

/** The callbacks through which the responder reaches the rest of the node. */
export interface LobbyResponderEvents {
  helloReply(): HelloReply;
  /** A hello has arrived from a node whose lobby listens on this port. */
  helloReceived(from: LobbyCaller, port: number): void;
  /** A request has arrived from the founder or the cluster that claimed this node. */
  claimerHeard(): void;
  /** This node is accepting a claim. If it was creating a cluster itself, it must release the nodes that it claimed. */
  foundingOvertaken(claim: HeldClaim): void;
}

/**
 * Answers lobby requests. Each request is handled synchronously, so requests cannot interleave. Any commitment is
 * written to disk before the reply is sent.
 */
export class LobbyResponder {
  readonly #context: Context;
  readonly #events: LobbyResponderEvents;

  constructor(context: Context, events: LobbyResponderEvents) {
    this.#context = context;
    this.#events = events;
  }

  answer(from: LobbyCaller, request: LobbyRequest): Json {
    switch (request.kind) {
      case "hello":
        if (request.port !== undefined) this.#events.helloReceived(from, request.port);
        return toJson(this.#events.helloReply());
      case "claim":
        return request.as === "founder"
          ? this.#founderClaims(from, request)
          : this.#memberClaims(from, request);
      case "confirm":
        return this.#confirm(from, request);
      case "release":
        return this.#release(from, request);
      case "admit":
        return this.#admit(request);
      case "introduce":
        return this.#introduce(from, request);
      case "token-proof":
        return this.#token(from, request);
      case "claim-status":
        return this.#claimStatus(from, request);
    }
  }

  #token(from: LobbyCaller, request: TokenProofRequest): Json {
    const state = this.#context.record.current;
    const view = this.#context.memberView();
    if (state.state !== "member" || view === null) return refused("not-a-member");
    if (state.certificate.cluster !== request.cluster) return refused("not-this-cluster");
    const honoured = view.honourToken(from.peer, request);
    if (honoured === "closed") return refused("admission-closed");
    return honoured ? done() : refused("bad-token");
  }

  #founderClaims(from: LobbyCaller, request: FounderClaimRequest): Json {
    if (!isFounderClaimProved(request, from.peer, this.#context.self)) return refused("bad-proof");
    const { cluster, clusterKey, name } = request;
    return this.#decide(
      { by: "founder", cluster, clusterKey, name, founder: from.peer, confirmed: false },
      request.format,
    );
  }

  #memberClaims(from: LobbyCaller, request: MemberClaimRequest): Json {
    const at = this.#context.clock.now();
    const certificate = verifyCertificate(request.certificate, { peer: from.peer, at });
    if (certificate === undefined) return refused("bad-proof");
    return this.#decide(
      {
        by: "member",
        cluster: certificate.cluster,
        clusterKey: certificate.clusterKey,
        name: request.clusterName,
        claimer: from.peer,
        entry: request.entry,
        number: { generation: request.number.generation, revision: request.number.revision },
      },
      request.format,
    );
  }

  #decide(claim: HeldClaim, format: number | undefined): Json {
    const { self, clock, startedAt, settings, record, window, neighbours, decisions, log } = this.#context;
    const { discoveringSince, untried } = this.#context;
    const now = clock.now();
    const claimer = this.#context.neighbour(claim.by === "member" ? claim.claimer : claim.founder);
    const joined = claim.by === "member" ? claim.cluster : null;
    const decision = decisions.decideClaim(
      {
        self,
        now,
        startedAt,
        discoveringSince: discoveringSince(),
        untried: untried(),
        quietMs: settings.quietMs,
        lifecycle: record.current,
        windowOpen: window().open,
        joining: record.joining,
        clusters: provenClusters(neighbours(), now).map(({ id }) => id),
        foundings: seenFoundings(neighbours(), now, claim.cluster),
        claimerFormat: format ?? (claimer === undefined ? null : formatOfNode(claimer)),
        hasOutdatedNodes: outdatedNodesReason(neighbours(), now, joined) !== null,
      },
      claim,
    );
    switch (decision.answer) {
      case "refuse":
        log.debug(
          { cluster: claim.cluster, by: claim.by, code: decision.code },
          "refused an invitation to join a cluster",
        );
        return refused(decision.code, decision.retryInMs);
      case "hold":
        this.#events.foundingOvertaken(claim);
        this.#context.become({ state: "claimed", claim }, `claimed by a ${claim.by}`);
        break;
      case "repeat":
        break;
    }
    this.#events.claimerHeard();
    return this.#accepted();
  }

  #confirm(from: LobbyCaller, { cluster }: ConfirmRequest): Json {
    const { record, clock, startedAt, settings } = this.#context;
    const state = record.current;
    // The founder asks this node to confirm its claim, but the node has already become a member of the founder's
    // cluster. Answer as if the node had confirmed.
    if (state.state === "member" && state.certificate.cluster === cluster) return this.#accepted();
    if (state.state !== "claimed" || state.claim.cluster !== cluster) return refused("no-claim");
    const { claim } = state;
    if (claim.by === "member") return this.#accepted();
    if (claim.founder !== from.peer) return refused("no-claim");
    this.#events.claimerHeard();
    // The reply lists the nodes that this node sees, and the founder computes its majority from that list. So refuse
    // until this node has had time to discover other nodes.
    if (clock.now() - startedAt < settings.quietMs) return refused("listening");
    if (!claim.confirmed) {
      this.#context.become({ state: "claimed", claim: { ...claim, confirmed: true } }, "confirmed");
    }
    return this.#accepted();
  }

  #release(from: LobbyCaller, request: ReleaseRequest): Json {
    const state = this.#context.record.current;
    if (state.state !== "claimed" || state.claim.cluster !== request.cluster) return done();
    const { claim } = state;
    const byFounder = claim.by === "founder" && claim.founder === from.peer;
    if (!byFounder) {
      const expected = { cluster: claim.cluster, peer: from.peer, at: this.#context.clock.now() };
      const proof = verifyCertificate(request.certificate, expected);
      if (proof === undefined) return refused("bad-proof");
      // A delayed release message for an earlier admission attempt must not cancel a newer claim.
      const spared =
        claim.by === "member" &&
        (request.upTo === null ||
          isLater(
            { generation: claim.number.generation, decision: claim.number.revision },
            { generation: request.upTo.generation, decision: request.upTo.revision },
          ));
      if (spared) return refused("no-claim");
    }
    this.#context.become({ state: "fresh" }, "the cluster withdrew its invitation to join");
    return done();
  }

  #admit(request: AdmitRequest): Json {
    const { self, record } = this.#context;
    const state = record.current;
    const certificate = verifyCertificate(request.certificate, { peer: self });
    if (certificate === undefined) return refused("bad-proof");
    if (state.state === "member" && state.certificate.cluster === certificate.cluster) return done();
    // A node accepts a certificate only from the cluster whose claim it has accepted. No cluster can therefore admit
    // the node without the node's consent.
    if (state.state !== "claimed" || state.claim.cluster !== certificate.cluster) return refused("no-claim");
    this.#context.become(
      { state: "member", certificate, clusterName: request.clusterName, contacts: request.contacts },
      "admitted",
    );
    return done();
  }

  #introduce(from: LobbyCaller, request: IntroduceRequest): Json {
    const state = this.#context.record.current;
    const view = this.#context.memberView();
    if (state.state !== "member" || view === null) return refused("not-a-member");
    const { cluster } = state.certificate;
    const certificate = verifyCertificate(request.certificate, { cluster, peer: from.peer });
    if (certificate === undefined) return refused("bad-proof");
    const { tombstone } = view.journalStatus(from.peer);
    if (tombstone !== null) return toJson({ v: lobbyVersion, tombstone });
    const { meshPort, succession } = request;
    view.introduced({ certificate, address: from.address, meshPort, succession });
    const own = { certificate: state.certificate, meshPort: view.meshPort, succession: view.succession() };
    return toJson({ v: lobbyVersion, ok: true, ...own });
  }

  #claimStatus(from: LobbyCaller, request: ClaimStatusRequest): Json {
    const view = this.#context.memberView();
    const journal = view === null ? null : (peer: PeerId) => view.journalStatus(peer);
    const answer = claimStatus(this.#context.record.current, journal, from.peer, request);
    if (answer.status !== "admitted" || view === null) return toJson({ v: lobbyVersion, ...answer });
    return admissionMessage("status", answer.certificate, view.clusterName, view.contacts());
  }

  #accepted(): Json {
    return toJson({ v: lobbyVersion, ok: true, ...this.#context.lobbyView() });
  }
}

function toJson(value: object): Json {
  return value as unknown as Json;
}

function refused(code: RefusalCode, retryInMs?: number): Json {
  return { v: lobbyVersion, refused: code, ...(retryInMs !== undefined && { retryInMs }) };
}

function done(): Json {
  return { v: lobbyVersion, ok: true };
}

/**
 * Builds the `admit` request or the `claim-status` reply, with a certificate and as many contacts as fit in one frame.
 */
export function admissionMessage(
  form: "status" | "request",
  certificate: MemberCertificate,
  clusterName: string,
  contacts: readonly Contact[],
): Json {
  const head = form === "status" ? { status: "admitted" } : { kind: "admit" };
  for (let count = Math.min(contacts.length, maxContacts); ; count -= 1) {
    const message = toJson({
      v: lobbyVersion,
      ...head,
      certificate,
      clusterName,
      contacts: contacts
        .slice(0, count)
        .map((one) => ({ ...one, addresses: one.addresses.slice(0, maxContactAddresses) })),
    });
    if (count === 0 || frameBytes(message) <= maxLobbyFrameBytes) return message;
  }
}
