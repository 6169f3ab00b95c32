import type { Logger } from "pino";
import type { DeviceOwner } from "../ceph/disks/device-owners.ts";
import type { Exclusive } from "../ceph/disks/exclusive.ts";
import type { KindRegistry } from "../control/services/registry.ts";
import type { AvailableDisk } from "../features/disks/contract.ts";
import type { MeshStatus } from "../features/mesh/contract.ts";
import type { Condition } from "../features/status/contract.ts";
import type { Handle } from "../ids/ids.ts";
import type { NodeIdentity } from "../mesh/identity/node-identity.ts";
import type { Membership } from "../mesh/membership/membership.ts";
import type { LocalStore } from "../state/store/local-store.ts";
import type { CephRuntime } from "./ceph-runtime.ts";
import type { DuplicateGuard } from "./duplicates/duplicate-guard.ts";
import type { EventLog } from "./events/event-log.ts";
import type { Jobs } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { LoopWatch } from "./metrics/loop-watch.ts";
import type { NodeDisks } from "./node-disks.ts";
import type { ProgramVersions } from "./program-versions.ts";
import type { DaemonSettings } from "./settings.ts";
import type { SnapRefresh } from "./snap-refresh.ts";
import type { StaticPeers } from "./static-peers.ts";

/** A part of a feature that lives as long as the daemon, on a member or not. */
export interface Resident {
  /** Bring about the desired state: at the start, and when the document or the membership changed. Never throws. */
  follow(): Promise<void>;
  stop(): Promise<void>;
}
export type ResidentKind<One extends Resident = Resident> = new (node: NodeContext) => One;

/** What handlers and jobs have of this node. The composition root makes it, and is named by none of them. */
export interface NodeContext {
  /** The kinds of daemons that the features have registered. */
  readonly kinds: KindRegistry;
  readonly settings: DaemonSettings;
  readonly identity: NodeIdentity;
  readonly log: Logger;
  readonly store: LocalStore;
  readonly events: EventLog;
  readonly jobs: Jobs;
  readonly membership: Membership;
  readonly duplicates: DuplicateGuard;
  readonly staticPeers: StaticPeers;
  readonly disks: NodeDisks;
  /** What touches a disk of this node does so one at a time for each disk. */
  readonly diskTurns: Exclusive;
  /** Of Ceph and etcd; empty until they have said it. */
  readonly versions: ProgramVersions;
  readonly cephRuntime: CephRuntime;
  /** How long the event loop was held up. */
  readonly loop: LoopWatch;
  /** Null outside of a snap. */
  readonly refresh: SnapRefresh | null;
  /** What runs on a member; null on any other node. */
  readonly cluster: MemberContext | null;
  /** The one of its kind that a feature has registered. */
  resident<One extends Resident>(kind: ResidentKind<One>): One;
  /** What a person should know of, each with a stable code. */
  conditions(mesh: MeshStatus): Condition[];
  /** PeerIds that are announced by mDNS on this node's links. */
  heard(): ReadonlySet<string>;
  now(): number;
  /** Milliseconds on a clock that nobody sets. */
  steadyNow(): number;
  /** Empty block devices, as they are now. */
  availableDisks(): Promise<readonly AvailableDisk[]>;
  /** Which OSDs have, or may have, a disk of this node. */
  diskOwners(): Promise<DeviceOwner[]>;
  /** The handle that this node founds a cluster with, instead of one after its name. */
  keepHandle(handle: Handle): void;
  /** Make it a fresh node with another key. Throws RESET_REFUSED. */
  reset(options: { readonly keepDisks: boolean }): Promise<void>;
  /** Once the transitions that have begun are over: a node that became a member has its cluster then. */
  settled(): Promise<void>;
}
