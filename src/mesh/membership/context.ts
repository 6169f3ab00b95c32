import type { Logger } from "pino";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { MemberCertificate } from "../identity/certificate.ts";
import type { KeyStep } from "../identity/succession.ts";
import type { Contact, LobbyRequest, LobbyView } from "../lobby/messages.ts";
import type { InterfaceFact } from "./cidr.ts";
import type { JournalStatus } from "./claim-status.ts";
import type { Clock } from "./clock.ts";
import type { FormationDecisions } from "./decisions.ts";
import type { Founded, Lifecycle, LifecycleRecord, Removed } from "./lifecycle.ts";
import type { Neighbour } from "./neighbours.ts";
import type { MembershipSettings } from "./settings.ts";
import type { ClaimWindow } from "./window.ts";

/**
 * The client side of the lobby. `ask` dials, checks the PeerId if `expect` is given, sends one request and returns the
 * reply.
 */
export interface LobbyClient {
  ask(
    target: { readonly address: string; readonly port: number; readonly expect?: PeerId },
    request: Json,
    options: { readonly deadlineMs: number; readonly signal?: AbortSignal },
  ): Promise<{ readonly peer: PeerId; readonly reply: Json }>;
}

/**
 * Another node's lobby, as announced by mDNS. The announcement is not authenticated, so it is used only to find an
 * address to connect to.
 */
export interface DiscoveredLobby {
  readonly instance: string;
  readonly port: number;
  readonly addresses: readonly string[];
  readonly txt: Readonly<Record<string, string>>;
}

/** The part of discovery that membership uses. */
export interface LobbyDiscovery {
  discovered(): readonly DiscoveredLobby[];
  on(event: "seen" | "changed" | "lost", listener: (lobby: DiscoveredLobby) => void): () => void;
}

/** The sender of a lobby request. The connection's handshake has proved its PeerId. */
export interface LobbyCaller {
  readonly peer: PeerId;
  /** IP address. */
  readonly address: string;
}

/** Another node that has presented a certificate of this cluster, together with that node's mesh address. */
export interface IntroducedMember {
  readonly certificate: MemberCertificate;
  readonly address: string;
  readonly meshPort: number | null;
  /** The chain of replacements of the cluster's key, as that node reports it. */
  readonly succession: readonly KeyStep[];
}

/** What a node presents of a join token: the secret itself, or a proof that it has the secret. */
export interface PresentedToken {
  readonly id: string;
  readonly proof: string;
}

/** The state of a running member that the lobby needs to answer requests. */
export interface MemberView {
  readonly clusterName: string;
  readonly meshPort: number | null;
  /**
   * What this member's copy of the journal records about a node's admission or removal, and whether an operator has
   * denied the node.
   */
  journalStatus(peer: PeerId): JournalStatus;
  /** The chain of replacements of the cluster's key, according to this member's copy of the journal. */
  succession(): readonly KeyStep[];
  /** Members to dial first, best first. */
  contacts(): readonly Contact[];
  /**
   * Called when a node presents a valid certificate of this cluster and is not known to be removed. This member may not
   * know the node yet, because its copy of the journal may be behind.
   */
  introduced(member: IntroducedMember): void;
  /**
   * Whether this node considers the peer a member. Once this node has a copy of the journal, the journal decides, and
   * the peer's certificate alone is not enough.
   */
  isMember(peer: PeerId): boolean;
  /**
   * Checks a join token that a node presents, and returns whether the node may join with it. Returns "closed" if the
   * cluster currently admits no nodes.
   */
  honourToken(peer: PeerId, presented: PresentedToken): boolean | "closed";
  /** Whether the mesh currently reaches that member, directly or through other members. */
  connected(peer: PeerId): boolean;
}

/**
 * Callbacks for changes of this node's lifecycle state. At startup, the callback of the stored state is called again.
 */
export interface MembershipHooks {
  /**
   * This node has committed to creating the cluster. The hook must start etcd, write the admissions to the journal, and
   * then call `admitted` for this node.
   */
  onFounded(founded: Founded): void | Promise<void>;
  onMember(certificate: MemberCertificate, contacts: readonly Contact[]): void | Promise<void>;
  /** A claim or an attempt to create a cluster has failed, and the node is fresh again. */
  onReleased(reason: string): void | Promise<void>;
  onRemoved(removed: Removed): void | Promise<void>;
  /**
   * Called when this member has presented its certificate in another node's lobby, and that node has replied with its
   * own certificate of this cluster.
   */
  onMemberIntroduced(member: IntroducedMember): void;
  /** The state, cluster or name in this node's mDNS announcement may have changed. */
  onAnnouncement(): void;
  /** A hello has been answered or has failed, so the neighbours or their details may have changed. */
  onNeighbours?(): void;
}

/**
 * What all `Role` classes (fresh, founder, claimed and member) share: this node's knowledge of its neighbours, its
 * stored lifecycle state, and access to other lobbies.
 */
export interface Context {
  readonly self: PeerId;
  readonly startedAt: number;
  readonly settings: MembershipSettings;
  readonly decisions: FormationDecisions;
  readonly clock: Clock;
  readonly random: () => number;
  readonly log: Logger;
  readonly record: LifecycleRecord;
  neighbours(): readonly Neighbour[];
  neighbour(peer: PeerId): Neighbour | undefined;
  /**
   * The number of discovered nodes whose state is still unknown, because the hellos to their lobbies have neither been
   * answered nor failed yet.
   */
  untried(): number;
  /**
   * The time from which this node's discovery of other nodes is known to have worked, in epoch milliseconds. Null until
   * the first other node is discovered.
   */
  discoveringSince(): number | null;
  interfaces(): readonly InterfaceFact[];
  window(): ClaimWindow;
  lobbyView(): LobbyView;
  memberView(): MemberView | null;
  hooks(): MembershipHooks;
  /** Stores the next lifecycle state on disk, and then acts on it. */
  become(next: Lifecycle, why: string): void;
  /**
   * Sends a request to the address at which a neighbour last answered. Throws PEER_UNREACHABLE, DEADLINE_EXCEEDED or
   * CANCELLED.
   */
  ask(peer: PeerId, request: LobbyRequest): Promise<Json>;
  /** Runs the current role's `step`. Call this when one of its inputs has changed. */
  wake(): void;
  /** Runs a task in the background, and logs its failure. `Membership.stop` waits for it. */
  background(what: string, run: () => Promise<void>): void;
}

/** The behaviour of a node in one lifecycle state, such as fresh, claimed or member. */
export interface Role {
  /**
   * Does whatever the node's current situation requires. Returns the time at which to call `step` again if no event
   * occurs before then, or null if only an event should trigger the next call.
   */
  step(): number | null;
  /** A sentence for the operator that says what the node is waiting for, or null if it is not waiting. */
  waitingFor(): string | null;
}
