import type { Logger } from "pino";
import type { ForwardReply, ForwardRequest, RequestContext } from "../../api/handlers.ts";
import type { CephNode } from "../../control/ceph-node.ts";
import type { CephAccess } from "../../control/decisions.ts";
import type { Agent } from "../../control/engine/agent.ts";
import type { Planner } from "../../control/engine/controller.ts";
import type { Executors } from "../../control/engine/executor-deps.ts";
import type { PlannerDeps } from "../../control/engine/planner-deps.ts";
import type { ClusterId, EntryId, Fsid, Handle, PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { MeshHost } from "../../mesh/host/mesh-host.ts";
import type { MemberCertificate } from "../../mesh/identity/certificate.ts";
import type { ClusterKey } from "../../mesh/identity/cluster-key.ts";
import type { NodeIdentity } from "../../mesh/identity/node-identity.ts";
import type { Contact } from "../../mesh/lobby/messages.ts";
import type { InterfaceFact } from "../../mesh/membership/cidr.ts";
import type { Fellow } from "../../mesh/membership/context.ts";
import type { Founded } from "../../mesh/membership/lifecycle.ts";
import type { Membership } from "../../mesh/membership/membership.ts";
import type { Presence } from "../../mesh/presence/presence.ts";
import type { FailedProbe } from "../../state/document/cluster-document.ts";
import type { DocumentStore } from "../../state/document/document-store.ts";
import type { DocumentSync } from "../../state/document/document-sync.ts";
import type { JournalCopy } from "../../state/journal/journal-copy.ts";
import type { JournalSync } from "../../state/journal/journal-sync.ts";
import type { DecisionNumber, Draft } from "../../state/journal/types.ts";
import type { LocalStore } from "../../state/store/local-store.ts";
import type { CephView } from "../ceph-view.ts";
import type { ClusterEvents } from "../events/cluster-events.ts";
import type { EventLog } from "../events/event-log.ts";
import type { EventRelay } from "../events/event-relay.ts";
import type { PeersInSight } from "../events/sight-events.ts";
import type { ProgramVersions } from "../program-versions.ts";
import type { DaemonSettings } from "../settings.ts";
import type { LobbyExchange } from "./lobby-exchange.ts";
import type { Losses } from "./losses.ts";
import type { MonitorWatch } from "./monitor-watch.ts";
import type { QuorumView } from "./quorum-view.ts";
import type { Upkeep } from "./upkeep-task.ts";

export interface ClusterOptions {
  readonly identity: NodeIdentity;
  readonly settings: DaemonSettings;
  readonly cluster: { readonly id: ClusterId; readonly name: string; readonly publicKey: string };
  readonly handle: Handle;
  /** Set on a founder until it is a member. */
  readonly founded: Founded | null;
  /** Where to find fellow members before the journal and the document are here. */
  readonly contacts: readonly Contact[];
}

export interface ClusterDeps {
  readonly store: LocalStore;
  readonly membership: Membership;
  readonly cephNode: CephNode;
  readonly events: EventLog;
  readonly sights: PeersInSight;
  readonly versions: ProgramVersions;
  readonly interfaces: () => readonly InterfaceFact[];
  readonly disks: () => Json;
  /** Look at this node's disks again: something of ours is gone from them. */
  readonly onDisks: () => Promise<unknown>;
  /** Hands a request that another member forwarded to the own API. */
  readonly inject: (request: ForwardRequest) => Promise<Json>;
  /** The time of day: for what people read, and for what they asked for until when. */
  readonly now: () => number;
  /** A clock that nobody sets: for everything that lasts or is waited for. */
  readonly steadyNow: () => number;
  /** What the daemon's features see to on a member. */
  readonly upkeep: readonly Upkeep[];
  /** What they decide while it holds the lease. */
  readonly decisions: readonly Decisions[];
  readonly log: Logger;
}

/** What handlers, jobs and planners have of a member. `ClusterRuntime` makes it, and is named by none of them. */
export interface MemberContext {
  readonly self: PeerId;
  readonly handle: Handle;
  readonly options: ClusterOptions;
  readonly deps: ClusterDeps;
  readonly mesh: MeshHost;
  readonly presence: Presence;
  readonly document: DocumentStore;
  readonly documentSync: DocumentSync;
  readonly journal: JournalCopy;
  readonly journalSync: JournalSync;
  readonly agent: Agent;
  readonly quorum: QuorumView;
  readonly lobby: LobbyExchange;
  readonly cephView: CephView;
  readonly losses: Losses;
  readonly monitors: MonitorWatch;
  readonly relay: EventRelay;
  readonly clusterEvents: ClusterEvents;
  readonly voter: VoterContext;
  readonly upkeep: UpkeepContext;
  /** Voters that told of the loss of their etcd's data, until they vote again. */
  readonly lostVoters: ReadonlySet<PeerId>;
  /** Grows with every change in Ceph's maps that this node hears of. */
  readonly cephChanges: number;
  /** Whether this node's monitor is to join the others, as far as is known here. */
  readonly mayHaveMonitor: boolean;
  /** Something changed that a decision may follow from. */
  wake(reason: string): void;
  /** Tell every member whether this voter has lost its etcd's data. */
  tellVote(lost: boolean): void;
  /** Voters by the journal; before it is here, nobody but a founder itself. */
  voters(): PeerId[];
  publicNetwork(): string | null;
  /** Address of a member in the public network; null when it has not said any. */
  publicAddress(peer: PeerId): string | null;
  /** All addresses that a member says are its own. */
  addressesOf(peer: PeerId): readonly string[];
  /** Whether a member does not answer, and not because it is maintained. */
  isGone(peer: PeerId): boolean;
  /** Whether the mesh lets it in. */
  isMember(peer: PeerId): boolean;
  /** Someone proved itself in a lobby by certificate. */
  introduce(fellow: Fellow): void;
  /** Resolves with Ceph's UUID once its monitors answer. `onWait` is called before each wait, and may end it by throwing. */
  whenCephAnswers(onWait: () => void, signal: AbortSignal): Promise<Fsid>;
  /** Hand a request of the API to another member. */
  forward(peer: PeerId, request: ForwardRequest, options: RequestContext): Promise<ForwardReply>;
  /** How to reach Ceph, from the holder of the secrets; asked by members that have none yet. */
  cephAccess(signal: AbortSignal): Promise<CephAccess | null>;
}

/** What others have of this member's vote. */
export interface VoterContext {
  /** Whether this member has a vote, and its etcd runs. */
  readonly votes: boolean;
  /** Generation in which this voter decides at least: above 1 since a recovery. */
  readonly generation: number;
  /** Why this voter runs without its etcd; null when it does not. */
  readonly lost: string | null;
  /** Why this voter's etcd waits for another version of it. */
  readonly refused: string | null;
  /** Why what this voter has planned is as it is, by subject. */
  reasons(): ReadonlyMap<string, readonly string[]>;
  /** Why decisions that are open are not done yet, by what their last try said. */
  troubles(): ReadonlyMap<EntryId, string>;
  /** Whether etcd lacks the newest decision in this member's copy of the journal, as it does after a rollback. */
  lacksDecisions(signal: AbortSignal): Promise<boolean>;
  /** Decide something at once. Throws NO_QUORUM, LEASE_LOST where this member does not decide. */
  decide(draft: Draft): Promise<void>;
  /** Whether a decision is open under this number. Throws NO_QUORUM on a member that is no voter, as the next two. */
  confirm(question: { entry: string; number: DecisionNumber }): Promise<boolean>;
  /** A new certificate for a member. */
  certify(peer: PeerId, signal: AbortSignal): Promise<MemberCertificate>;
  /** What only voters have, for a backup. */
  secrets(signal: AbortSignal): Promise<{ readonly key: ClusterKey; readonly snapshot: Buffer }>;
  /** Go on alone with the data of this voter, as the only member of etcd. Throws NOT_READY. */
  recover(generation: number): Promise<void>;
}

/** What others have of the work that each member does on itself. */
export interface UpkeepContext {
  /** Tell the others again what this node is and carries. */
  publishFacts(): void;
  /** The same, and resolves once it is said. */
  settleFacts(): Promise<void>;
  /** Publishes that a local service fails its probe; null withdraws that. */
  reportProbe(service: string, failure: Omit<FailedProbe, "service"> | null): void;
}

/** What planners and executors have of the voter that holds the lease. */
export interface HolderContext extends PlannerDeps {
  /** Handles of etcd's members by a linearizable read, learners too. */
  readonly etcd: () => Promise<readonly string[]>;
  readonly key: () => ClusterKey;
  /** Milliseconds that a command of Ceph may take now, to end within the lease. */
  readonly callMs: () => number;
}

/** A feature's planners by name, and its executors by the kind of decision. */
export type Decisions = (
  member: MemberContext,
  holder: HolderContext,
) => {
  readonly planners: Readonly<Record<string, Planner>>;
  readonly executors?: Executors;
};
