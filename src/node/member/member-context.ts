import type { FileHandle } from "node:fs/promises";
import type { Logger } from "pino";
import type { InventoryDisk } from "#api/contract/disks.ts";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { ForwardReply, ForwardRequest, RequestContext } from "#api/handlers.ts";
import type { Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import type { CephNode } from "#control/ceph-node.ts";
import type { CephAccess } from "#control/decisions.ts";
import type { Agent, Step, Undo } from "#control/engine/agent.ts";
import type { Planner } from "#control/engine/controller.ts";
import type { Executors } from "#control/engine/executor-deps.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import type { ClusterId, EntryId, Fsid, Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { MeshHost } from "#mesh/host/mesh-host.ts";
import type { MemberCertificate } from "#mesh/identity/certificate.ts";
import type { ClusterKey } from "#mesh/identity/cluster-key.ts";
import type { NodeIdentity } from "#mesh/identity/node-identity.ts";
import type { Contact } from "#mesh/lobby/messages.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import type { IntroducedMember } from "#mesh/membership/context.ts";
import type { Founded } from "#mesh/membership/lifecycle.ts";
import type { Membership } from "#mesh/membership/membership.ts";
import type { Presence } from "#mesh/presence/presence.ts";
import type { EtcdFacts, StuckVoterChange } from "#state/document/cluster-document.ts";
import type { DocumentStore } from "#state/document/document-store.ts";
import type { DocumentSync } from "#state/document/document-sync.ts";
import type { FactKind } from "#state/document/fact-kind.ts";
import type { Declarations } from "#state/document/key-rules.ts";
import type { JournalCopy } from "#state/journal/journal-copy.ts";
import type { JournalSync } from "#state/journal/journal-sync.ts";
import type { DecisionNumber, Draft, Entry } from "#state/journal/types.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import type { CephView } from "../ceph-view.ts";
import type { ClusterEvents } from "../events/cluster-events.ts";
import type { EventLog } from "../events/event-log.ts";
import type { EventRelay } from "../events/event-relay.ts";
import type { DiscoveredPeers } from "../events/peer-events.ts";
import type { ProgramVersions } from "../installation/program-versions.ts";
import type { DaemonSettings } from "../settings.ts";
import type { LobbyExchange } from "./admission/lobby-exchange.ts";
import type { Losses } from "./losses.ts";
import type { MonitorWatch } from "./monitors/monitor-watch.ts";
import type { ReconcilerFactory } from "./reconciler.ts";
import type { QuorumView } from "./voting/quorum-view.ts";

export interface ClusterOptions {
  readonly identity: NodeIdentity;
  readonly settings: DaemonSettings;
  readonly cluster: { readonly id: ClusterId; readonly name: string; readonly publicKey: string };
  readonly handle: Handle;
  /**
   * The data of the cluster that this node is creating. Set only on a founder, until the founder has become a member.
   */
  readonly founded: Founded | null;
  /** Where to find the other members until the journal and the document have arrived. */
  readonly contacts: readonly Contact[];
}

export interface ClusterDeps {
  readonly store: LocalStore;
  readonly membership: Membership;
  readonly cephNode: CephNode;
  readonly events: EventLog;
  readonly discoveredPeers: DiscoveredPeers;
  readonly versions: ProgramVersions;
  readonly interfaces: () => readonly InterfaceFact[];
  readonly disks: () => Json;
  readonly partitions: () => readonly InventoryDisk[];
  readonly zeroings: Zeroings;
  /** Scans this node's disks again. Called after an OSD has been removed from one of the disks. */
  readonly onDisks: () => Promise<unknown>;
  /** Passes a request that another member has forwarded to this node's own API. */
  readonly inject: (request: ForwardRequest) => Promise<Json>;
  /** The wall clock, for times that people read or specify. */
  readonly now: () => number;
  /** A monotonic clock, for durations and deadlines. */
  readonly steadyNow: () => number;
  /** Restarts the daemon, unless a job is running. It logs "restarting", followed by the reason. */
  readonly restartIfIdle: (reason: string) => void;
  /** What the features store in the document. */
  readonly declarations: Declarations;
  /** The features' reconcilers. */
  readonly reconcilers: readonly ReconcilerFactory[];
  /** The features' planners and executors. */
  readonly decisions: readonly Decisions[];
  /** What this member's agent does for the features' decisions. */
  readonly agentSteps?: readonly AgentSteps[];
  /** What the features do once, when this node creates a cluster. */
  readonly onFounding?: readonly ((cluster: MemberContext) => void)[];
  /** Whether any feature stores data or a secret outside Ceph's pools. */
  readonly holdsData?: (cluster: MemberContext) => boolean;
  readonly log: Logger;
}

/**
 * The interface through which handlers, jobs and planners access a member. `ClusterRuntime` implements the interface,
 * and those callers never import that class.
 */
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
  readonly reconcilers: ReconcilersContext;
  /** The voters that have reported the loss of their etcd data, until their etcd has been replaced. */
  readonly lostVoters: ReadonlySet<PeerId>;
  /** The voters that are online but do not vote, because their etcd is lost, is not running or does not answer. */
  readonly stoppedVoters: ReadonlySet<PeerId>;
  readonly slowDisks: { of(peer: PeerId): NonNullable<MemberStatus["slowSystemDisk"]> | null };
  /** Gossips how long a flush of this node's slow system disk takes, or null if the disk is no longer slow. */
  reportSlowDisk(flushMs: number | null): void;
  /** The members that have last reported a full system disk. The report of an offline member may be outdated. */
  readonly fullDisks: ReadonlySet<string>;
  /** Gossips whether this node's system disk is full. A full disk cannot store that among the node's facts. */
  reportFullDisk(isFull: boolean): void;
  /** A counter that increases with every change of Ceph's maps that this node learns of. */
  readonly cephChanges: number;
  /**
   * False if this node's copy of the journal shows that this node's monitor was removed. The monitor must not start
   * then.
   */
  readonly mayHaveMonitor: boolean;
  /** Wakes the controller, because something has changed that may lead to a decision. */
  wake(reason: string): void;
  /** Asks the leader to retry its failed decisions soon. The request is gossiped, so it can be lost. */
  requestRetry(): void;
  /** Publishes whether this voter has lost its etcd data. */
  publishVoteLoss(lost: boolean): void;
  /**
   * The information that this member gossips about itself (see `MemberNews.own`). Other members poll it in case they
   * have missed the gossip.
   */
  ownNews(): Json;
  /** The voters according to the journal. Until the journal has arrived, only a founder lists itself. */
  voters(): PeerId[];
  publicNetwork(): string | null;
  /** A member's address in the public network; null if it has published none. */
  publicAddress(peer: PeerId): string | null;
  /** All addresses that a member has published. */
  addressesOf(peer: PeerId): readonly string[];
  /** Whether a member is unreachable for a reason other than maintenance. */
  isGone(peer: PeerId): boolean;
  /** Whether the mesh admits a peer. */
  isMember(peer: PeerId): boolean;
  /** Reports a node that has presented a certificate of this cluster in a lobby. */
  introduce(introduced: IntroducedMember): void;
  /** Resolves with Ceph's UUID once its monitors answer. `onWait` is called before each wait, and may end it by throwing. */
  whenCephAnswers(onWait: () => void, signal: AbortSignal): Promise<Fsid>;
  /** Forwards an API request to another member. */
  forward(peer: PeerId, request: ForwardRequest, options: RequestContext): Promise<ForwardReply>;
  /**
   * Ceph's access data, read from the secrets in etcd if possible, and otherwise from this node's own configuration.
   * Members that lack the access data request it through this method.
   */
  cephAccess(signal: AbortSignal): Promise<CephAccess | null>;
}

/** The interface through which other code accesses this member's voter role. */
export interface VoterContext {
  /** Whether this member is a voter and its etcd is running. */
  readonly votes: boolean;
  /** The version of the running etcd; null if this member runs none. */
  readonly etcdVersion: string | null;
  /** Reads the lease holder and the epoch linearizably, through this voter's own etcd. */
  readLease(signal: AbortSignal): Promise<{ holder: PeerId | null; epoch: number | null }>;
  /** The lowest generation that this voter may put into a decision number. It is 1 until a recovery of the cluster. */
  readonly generation: number;
  /** Why this voter runs without its etcd; null if its etcd is intact. */
  readonly lost: string | null;
  /** What etcd logged about that loss. */
  readonly lostLogLines: readonly string[] | undefined;
  /** Whether this member has given up a voter role that an open decision removes, so that its etcd never starts again. */
  readonly hasGivenUp: boolean;
  /**
   * Why this voter's etcd cannot start until another version of etcd is installed; null if there is no such problem.
   */
  readonly refused: string | null;
  /** What is wrong in this voter's etcd and could not be repaired. */
  readonly etcdFacts: EtcdFacts | undefined;
  /** The change of voters that keeps failing, if this voter is the leader. */
  readonly stuckChange: StuckVoterChange | undefined;
  /** The explanations that this voter's planners have given for their current plans, by the subject of the plan. */
  reasons(): ReadonlyMap<string, readonly string[]>;
  /** The error of the last attempt of each open decision. */
  troubles(): ReadonlyMap<EntryId, string>;
  /** Describes each change of a voter or a monitor whose last attempt has failed. */
  quorumTroubles(): readonly string[];
  /** Handles a voter record that was lost with `state.db`. Call it only when the copy of the journal is current. */
  checkRecord(): void;
  /** Whether etcd lacks the newest decision in this member's copy of the journal, as it does after a rollback. */
  lacksDecisions(signal: AbortSignal): Promise<boolean>;
  /** Ends the long pauses of the decisions that keep failing, if this voter is the leader. */
  retrySoon(): void;
  /** Records a decision at once. Throws NO_QUORUM or LEASE_LOST if this member is not the leader. */
  decide(draft: Draft): Promise<Entry>;
  /** Marks a decision without an executor as begun. Throws like `decide`, and STALE_DECISION if it is closed. */
  handed(id: EntryId): Promise<void>;
  /** Ends a decision without an executor. Throws like `decide`. */
  close(id: EntryId, state: "done" | "abandoned", reason: string): Promise<void>;
  /**
   * Whether a decision is still open and still has the given decision number. `confirm`, `certify` and `secrets` throw
   * NO_QUORUM unless this member is a voter.
   */
  confirm(question: { entry: string; number: DecisionNumber }): Promise<boolean>;
  /** Issues a new certificate for a member. */
  certify(peer: PeerId, signal: AbortSignal): Promise<MemberCertificate>;
  /** The cluster's key and a snapshot of etcd, for a backup. Only voters have them. The caller closes the snapshot. */
  secrets(signal: AbortSignal): Promise<{ readonly key: ClusterKey; readonly snapshot: FileHandle }>;
  /**
   * Overwrites the copies of the `client.admin` and `mon.` keys that etcd stores. The keys in Ceph itself are not
   * changed. Only the leader can call this.
   */
  storeCephKeys(keys: { readonly adminKey: string; readonly monKey: string }): Promise<void>;
  /**
   * Recovers from the loss of the other voters: makes this voter the only member of etcd, with its current data. Later
   * decisions use the given generation. Throws NOT_READY.
   */
  recover(generation: number): Promise<void>;
}

/** The interface through which other code accesses a member's reconcilers. */
export interface ReconcilersContext {
  readonly links: {
    /** Watches the virtual IP closely for a while, because a planned move is about to begin. */
    expectHandOver(): void;
  };
  /** Publishes this node's facts again. */
  publishFacts(): void;
  /** Like `publishFacts`, but resolves once the facts have been published. */
  settleFacts(): Promise<void>;
  /** Publishes a fact about this node, or withdraws it with null. */
  report<Report>(kind: FactKind<unknown, Report>, report: NoInfer<Report> | null): void;
}

/** The interface through which planners and executors access the leader. */
export interface LeaderContext extends PlannerDeps {
  /** The handles of etcd's members, including learners, from a linearizable read. */
  readonly etcd: () => Promise<readonly string[]>;
  readonly key: () => ClusterKey;
  /** The time in milliseconds that a Ceph command may take now, so that it ends within the lease. */
  readonly callMs: () => number;
}

/** A feature's steps for the agent, by the kind of decision. */
export type AgentSteps = (member: MemberContext) => {
  readonly steps: Readonly<Record<string, Step>>;
  readonly undo: Readonly<Record<string, Undo>>;
};

/** A feature's planners by name, and its executors by the kind of decision. */
export type Decisions = (
  member: MemberContext,
  leader: LeaderContext,
) => {
  readonly planners: Readonly<Record<string, Planner>>;
  readonly executors?: Executors;
};
