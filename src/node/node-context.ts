import type { Logger } from "pino";
import type { AvailableDisk } from "#api/contract/disks.ts";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import type { DeviceOwner } from "#ceph/disks/device-owners.ts";
import type { Exclusive } from "#ceph/disks/exclusive.ts";
import type { Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import type { BudgetedDaemon } from "#ceph/plan/memory-budget.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import type { KindRegistry } from "#control/services/registry.ts";
import type { Condition } from "#health/condition.ts";
import type { Handle } from "#ids/ids.ts";
import type { NodeIdentity } from "#mesh/identity/node-identity.ts";
import type { Membership } from "#mesh/membership/membership.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import type { DuplicateGuard } from "./duplicates/duplicate-guard.ts";
import type { EventLog } from "./events/event-log.ts";
import type { CephRuntime } from "./installation/ceph-runtime.ts";
import type { ProgramVersions } from "./installation/program-versions.ts";
import type { SnapRefresh } from "./installation/snap-refresh.ts";
import type { Jobs } from "./jobs.ts";
import type { NamedMember } from "./member/cluster-report.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { LoopWatch } from "./metrics/loop-watch.ts";
import type { MonitorRecord } from "./monitor-records.ts";
import type { StaticPeers } from "./network/static-peers.ts";
import type { NodeDisks } from "./node-disks.ts";
import type { SavedConfiguration, SavedSetting } from "./saved-settings.ts";
import type { SecretStore } from "./secret-store.ts";
import type { RestartCause, WaitTools } from "./services/restart-wait.ts";
import type { DaemonSettings } from "./settings.ts";

/** A part of a feature that runs for as long as the daemon does, whether or not the node is a member. */
export interface Resident {
  /**
   * Reconciles the desired state. It runs at the start, and when the document or the membership changes. It never
   * throws.
   */
  follow(): Promise<void>;
  /**
   * Runs at boot, after this node has started the cluster's only monitor. This node's other Ceph daemons start only
   * after this check has finished.
   */
  checkSoleMonitor?(): Promise<void>;
  stop(): Promise<void>;
}
export type ResidentKind<One extends Resident = Resident> = new (node: NodeContext) => One;

/** A pool or file system that a job has deleted, and whose name has not been reused since. */
export interface RemovedStorage {
  readonly kind: "pool" | "fs";
  readonly name: string;
  /** The IDs of its pools, which also identify it if it was renamed. */
  readonly poolIds: readonly number[];
}

/**
 * The interface through which handlers and jobs access this node. `Daemon` implements the interface, and those callers
 * never import that class.
 */
export interface NodeContext {
  /** The kinds of daemons that the features have registered. */
  readonly kinds: KindRegistry;
  readonly settings: DaemonSettings;
  readonly identity: NodeIdentity;
  readonly log: Logger;
  readonly store: LocalStore;
  readonly secrets: SecretStore;
  readonly events: EventLog;
  readonly jobs: Jobs;
  readonly membership: Membership;
  readonly duplicates: DuplicateGuard;
  readonly staticPeers: StaticPeers;
  readonly disks: NodeDisks;
  readonly zeroings: Zeroings;
  /** Serialises the operations on each of this node's disks. */
  readonly diskTurns: Exclusive;
  /** The versions of Ceph and etcd. Each is empty until its binary has reported it. */
  readonly versions: ProgramVersions;
  readonly cephRuntime: CephRuntime;
  /** Measures how long the event loop was blocked. */
  readonly loop: LoopWatch;
  /** Null outside of a snap. */
  readonly refresh: SnapRefresh | null;
  /** Null unless this node is a member of a cluster. */
  readonly cluster: MemberContext | null;
  /** The instance of a resident that a feature has registered. */
  resident<One extends Resident>(kind: ResidentKind<One>): One;
  /** The health conditions of all features, each with a stable code. */
  conditions(mesh: MeshStatus): Condition[];
  /** The `memoryUse` of all features. Throws NOT_INITIALIZED. */
  memoryUse(): BudgetedDaemon[];
  /** The `dependents` of all features. Throws NOT_INITIALIZED. */
  dependentsOf(member: NamedMember): string[];
  /** Calls `onStorageRemoved` of all features. Throws NOT_INITIALIZED. */
  notifyStorageRemoved(storage: RemovedStorage): void;
  /** Calls `onShareRenamed` of all features. Throws NOT_INITIALIZED. */
  notifyShareRenamed(from: string, to: string): void;
  /** Calls `savedSettings` of all features. Throws NOT_INITIALIZED. */
  savedSettings(saved: SavedConfiguration, signal: AbortSignal): Promise<SavedSetting[]>;
  /** The `monitorRecords` of all features. */
  monitorRecords(services: DesiredServices): MonitorRecord[];
  /** Calls `awaitRestarts` of all features. Throws NOT_INITIALIZED, DEADLINE_EXCEEDED. */
  awaitRestarts(cause: RestartCause, tools: WaitTools): Promise<void>;
  /** The PeerIds of the nodes that this node currently discovers by mDNS. */
  heard(): ReadonlySet<string>;
  now(): number;
  /** Milliseconds of a monotonic clock. */
  steadyNow(): number;
  /** The block devices that are empty now. */
  availableDisks(): Promise<readonly AvailableDisk[]>;
  /** The OSDs that own, or may own, a disk of this node. */
  diskOwners(): Promise<DeviceOwner[]>;
  /**
   * Sets the handle that this node takes if it creates a cluster. By default, the handle is derived from the node's
   * name.
   */
  storeHandle(handle: Handle): void;
  /** Turns this node into a fresh node with a new key. Throws RESET_REFUSED. */
  reset(options: { readonly keepDisks: boolean }): Promise<void>;
  /**
   * Resolves when every change of membership that has begun, such as joining a cluster, is complete. If this node has
   * joined a cluster, the property `cluster` is then set.
   */
  settled(): Promise<void>;
}
