import type { Logger } from "pino";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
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

/** The lobby's asking side: dial, check the Noise identity when `expect` is given, one request, one reply. */
export interface LobbyClient {
  ask(
    target: { readonly address: string; readonly port: number; readonly expect?: PeerId },
    request: Json,
    options: { readonly deadlineMs: number; readonly signal?: AbortSignal },
  ): Promise<{ readonly peer: PeerId; readonly reply: Json }>;
}

/** A lobby that mDNS announces: a hint where to knock. */
export interface DiscoveredLobby {
  readonly instance: string;
  readonly port: number;
  readonly addresses: readonly string[];
  readonly txt: Readonly<Record<string, string>>;
}

/** What this room needs of discovery. */
export interface LobbyDiscovery {
  discovered(): readonly DiscoveredLobby[];
  on(event: "seen" | "changed" | "lost", listener: (lobby: DiscoveredLobby) => void): () => void;
}

/** Who knocks: the PeerId is proved by the connection. */
export interface LobbyCaller {
  readonly peer: PeerId;
  /** IP address. */
  readonly address: string;
}

/** How a fellow member can be reached in the mesh. */
export interface IntroducedMember {
  readonly certificate: MemberCertificate;
  readonly address: string;
  readonly meshPort: number | null;
  /** How it says that the cluster's keys followed each other. */
  readonly succession: readonly KeyStep[];
}

/** What a node has to show of a join token. */
export type PresentedToken = { readonly secret: string } | { readonly id: string; readonly proof: string };

/** What a running member answers from in the lobby. */
export interface MemberView {
  readonly clusterName: string;
  readonly meshPort: number | null;
  /** What its copy of the journal, and the document's denials, say of a node. */
  journalStatus(peer: PeerId): JournalStatus;
  /** How the cluster's keys followed each other, by its copy of the journal. */
  succession(): readonly KeyStep[];
  /** Members to dial first, best first. */
  contacts(): readonly Contact[];
  /** Someone knocks with a valid certificate of this cluster and no tombstone: the journal may have news of it. */
  introduced(member: IntroducedMember): void;
  /** Whether this node takes it for a member: a certificate alone proves that to nobody who has the journal. */
  isMember(peer: PeerId): boolean;
  /** A node proves, or shows, that it has a join token: whether it may join by it; "closed": not by any, now. */
  honourToken(peer: PeerId, presented: PresentedToken): boolean | "closed";
  /** Whether the mesh holds a connection with that member now. */
  connected(peer: PeerId): boolean;
}

/** What happened to this node. Each is called again at start for the state that it is in. */
export interface MembershipHooks {
  /** The commit point is passed: start etcd, journal the admissions, then call `admitted` for this node itself. */
  onFounded(founded: Founded): void | Promise<void>;
  onMember(certificate: MemberCertificate, contacts: readonly Contact[]): void | Promise<void>;
  /** A claim, or a provisional founding, came to nothing: fresh again. */
  onReleased(reason: string): void | Promise<void>;
  onRemoved(removed: Removed): void | Promise<void>;
  /** Someone has answered in its lobby with a certificate of this cluster. */
  onMemberIntroduced(member: IntroducedMember): void;
  /** State, cluster or name as announced has changed. */
  onAnnouncement(): void;
  /** A lobby has answered: who is in sight, or what it says of itself, may have changed. */
  onNeighbours?(): void;
}

/** What the roles of a node share: facts, the durable record and a way to ask. */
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
  /** Sighted lobbies that have neither answered nor failed yet. */
  untried(): number;
  /** Since when (epoch milliseconds) this node has a link on which others are; null while nobody was sighted. */
  discoveringSince(): number | null;
  interfaces(): readonly InterfaceFact[];
  window(): ClaimWindow;
  lobbyView(): LobbyView;
  memberView(): MemberView | null;
  hooks(): MembershipHooks;
  /** Put the next state on disk, then act on it. */
  become(next: Lifecycle, why: string): void;
  /** Ask a neighbour where it last answered. Throws PEER_UNREACHABLE, DEADLINE_EXCEEDED or CANCELLED. */
  ask(peer: PeerId, request: LobbyRequest): Promise<Json>;
  /** Something that roles decide on has changed: let the present one step. */
  wake(): void;
  /** Run in the background; `stop` waits for it. Failures are logged. */
  background(what: string, run: () => Promise<void>): void;
}

/** What a node does while it is in one state. */
export interface Role {
  /** Act on the facts of this moment; the answer is when to be called again without an event, or null. */
  step(): number | null;
  /** What the node waits for, in words for its operator; null when for nothing. */
  waitingFor(): string | null;
}
