import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Admission } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";

/**
 * A member's address in Ceph's public or cluster network. A member reports such an address only if the address is on
 * Wi-Fi, or is currently unavailable because its interface has lost the carrier or the address.
 */
export interface CephLink {
  readonly interface: string;
  readonly address: string;
  /** Why the address is currently unavailable: "no-carrier" or "no-address". Absent if the address is available. */
  readonly outage?: string | undefined;
  readonly wireless?: boolean | undefined;
}

export interface HeldVirtualIp {
  readonly address: string;
  /** RFC 3339. */
  readonly since: string;
}

/** A physical disk that an OSD uses. */
export interface OsdDevice {
  readonly role: "data" | "db" | "wal";
  /**
   * The kernel's name for the disk, such as `sda`. If the OSD is not on such a disk, this is the OSD's path instead.
   */
  readonly name: string;
  readonly model: string;
  readonly serial: string;
  /** The size of the OSD's device, which may be only a part of the disk. */
  readonly bytes: number;
  /** Sentences that describe signs of failure of the disk. Absent if there are none. */
  readonly signs?: readonly string[] | undefined;
  /** Whether the node has recent SMART data of the disk. Absent for a virtual device, and in earlier versions. */
  readonly hasSmart?: boolean | undefined;
  /** True if the disk completes no request, and otherwise absent. */
  readonly isHung?: boolean | undefined;
}

/** A physical disk that holds no OSD, such as the system disk or a backup disk. */
export interface OtherDisk extends Pick<OsdDevice, "name" | "model" | "serial" | "bytes"> {
  readonly signs: readonly string[];
  readonly hasSmart: boolean;
}

/** The OSDs of an offline member whose disks are attached to the reporting node, whether adopted or not. */
export interface FoundDisks {
  readonly member: string;
  readonly osds: readonly number[];
  /** True if the reporting node has ever seen that member online, which shows that they are two machines. */
  readonly wasSeenOnline: boolean;
}

export interface FailedProbe {
  readonly service: string;
  /** What the probe found, worded as the rest of a sentence that begins with "The daemon". */
  readonly problem: string;
  /** The last error in the daemon's log. */
  readonly lastError: string | null;
}

/**
 * What a node reports about itself. Each node writes and signs only its own facts. The facts contain no liveness
 * information or other rapidly changing values.
 */
export interface NodeFacts {
  readonly name: string;
  /** The IP addresses on which the node's mesh and lobby listen. */
  readonly addresses: readonly string[];
  readonly meshPort: number;
  readonly lobbyPort: number;
  readonly version: string;
  /** The exact build of the daemon that published these facts. Earlier versions omit this field. */
  readonly build?: string | undefined;
  readonly cephVersion: string;
  readonly etcdVersion: string;
  readonly disks: Json;
  /** RFC 3339. */
  readonly updatedAt: string;
  readonly osds: readonly {
    readonly osd: number;
    readonly path: string;
    readonly uuid: string;
    /**
     * `state` is the OSD daemon's state as its supervisor reports it, and `reason` explains why the daemon is not
     * running. Nodes that run an earlier version omit both fields.
     */
    readonly state?: string | undefined;
    readonly reason?: string | undefined;
    /**
     * The machine-readable code (an `OsdFault`) of the problem that `reason` describes. Nodes that run an earlier
     * version omit this field.
     */
    readonly fault?: string | undefined;
    /**
     * True if the OSD's data device is encrypted, and otherwise absent. Nodes that run an earlier version omit this
     * field.
     */
    readonly encrypted?: boolean | undefined;
    /** The parts of an encrypted OSD that are on an unencrypted device; absent if there are none. */
    readonly unencrypted?: readonly ("wal" | "db")[] | undefined;
    /** Present while the disk is larger than the OSD's store. */
    readonly enlarged?:
      | { readonly storeBytes: number; readonly addedBytes: number; readonly refused: boolean }
      | undefined;
    readonly devices?: readonly OsdDevice[] | undefined;
  }[];
  /** The list may be truncated, and is omitted if it is empty. */
  readonly otherDisks?: readonly OtherDisk[] | undefined;
  /** Omitted if it is empty. */
  readonly foundDisks?: readonly FoundDisks[] | undefined;
  readonly services: readonly string[];
  /**
   * The services whose daemon has exited and is waiting to be restarted. Nodes that run an earlier version omit this
   * field.
   */
  readonly failing?: readonly string[] | undefined;
  /**
   * The last error of each daemon that has exited and is waiting to be restarted (see `failing`). The list may be
   * truncated, and is omitted if it is empty.
   */
  readonly exits?:
    | readonly { readonly kind: string; readonly osd?: number | undefined; readonly error: string | null }[]
    | undefined;
  /**
   * The daemons, such as `osd.3`, that are repeatedly killed by SIGKILL. The list may be truncated, and is omitted if
   * it is empty.
   */
  readonly killed?: readonly string[] | undefined;
  /**
   * The exports that the node's NFS gateway could not mount. The list may be truncated, and is omitted if it is empty.
   */
  readonly missingExports?: readonly string[] | undefined;
  /** Why the node's SMB gateway could not apply the current shares and users. */
  readonly shareUpdateError?: string | undefined;
  /** The connection limit of the node's SMB gateway. Absent unless the gateway has reached that limit recently. */
  readonly reachedShareLimit?: number | undefined;
  /**
   * Some gateways must run on whichever node holds the virtual IP. This field says why this node could not start those
   * gateways. It is absent if the gateways started, or if this node is not a candidate for the virtual IP.
   */
  readonly gatewayObstacle?: string | undefined;
  /** The services that are deployed on the node and fail their probes. Absent if there are none. */
  readonly notAnswering?: readonly FailedProbe[] | undefined;
  /**
   * The members that this node cannot reach although other members can. The list may be truncated, and is omitted if it
   * is empty.
   */
  readonly unreached?: readonly string[] | undefined;
  /**
   * True if the node protects its relayed requests against replay, by putting the ID of the receiver's cache of nonces
   * into each request (see mesh/host/replay-cache.ts). A receiver then refuses any request from this node that lacks
   * such an ID, because the request must be a replay from before the node's upgrade. Nodes that run an earlier version
   * omit this field.
   */
  readonly namesMemory?: boolean | undefined;
  /** The newest format that the node's version supports. Absent from nodes that support only the initial format. */
  readonly format?: number | undefined;
  /**
   * True if the node's version knows when it must not bootstrap a new Ceph cluster. Bootstrapping is forbidden if the
   * cluster has adopted an existing Ceph, or was created with `--defer-ceph`. Nodes that run an earlier version omit
   * this field.
   */
  readonly knowsOrigin?: boolean | undefined;
  /** The service types that the node's version supports. Nodes that run an earlier version omit this field. */
  readonly serviceKinds?: readonly string[] | undefined;
  /**
   * True if the node's version can announce the cluster's name on the LAN. Nodes that run an earlier version omit this
   * field.
   */
  readonly announcesName?: boolean | undefined;
  /**
   * True if the node's version supports separate lists of allowed clients for a share's SMB access and its NFS access.
   * Nodes that run an earlier version omit this field.
   */
  readonly separatesClientLists?: boolean | undefined;
  /**
   * The node's Ceph addresses that have an outage or are on Wi-Fi. Nodes that run an earlier version omit this field,
   * so its absence also identifies such nodes.
   */
  readonly cephLinks?: readonly CephLink[] | undefined;
  /** Network cards in Ceph's networks that have negotiated 100 Mbit/s or less. Absent if there are none. */
  readonly slowLinks?: readonly SlowLink[] | undefined;
  /** Why, and since when, the node's operating system needs a reboot. Absent if it needs none. */
  readonly pendingReboot?: { readonly reason: string; readonly since: string } | undefined;
  /** The virtual IPs that the node currently holds. Absent if there are none. */
  readonly virtualIps?: readonly HeldVirtualIp[] | undefined;
  /**
   * The node's evidence that the data of a monitor, or of the cluster's only voter, was rolled back to an older state.
   * Absent if there is no such evidence.
   */
  readonly rollback?: RollbackFacts | undefined;
  /**
   * Damage in the node's etcd that the node cannot repair. Absent if there is no such damage, or if the node is not a
   * voter.
   */
  readonly etcd?: EtcdFacts | undefined;
  /** The change of voters that keeps failing. Only the leader publishes this field. */
  readonly stuckVoterChange?: StuckVoterChange | undefined;
  /**
   * The node's memory, and how it is divided among the daemons. Nodes that run an earlier version do not plan their
   * memory use, and omit this field.
   */
  readonly memory?: MemoryFacts | undefined;
  /** How many addresses, disks, OSDs and services were omitted to keep the facts within their size limit. */
  readonly leftOut?: Readonly<Record<string, number>> | undefined;
}

/** A node's memory, and how the node divides it among its daemons. */
export interface MemoryFacts {
  /** The RAM, or the limit of the control group if that is lower. */
  readonly totalBytes: number;
  readonly limitedByCgroup: boolean;
  /** The memory that Ceph and microcephd may use. */
  readonly budgetBytes: number;
  /**
   * The total memory that the node's daemons are expected to use with their current memory targets (such as
   * `osd_memory_target`). `minimumBytes` is the same total with the smallest memory targets, and `recommendedBytes` is
   * the total with the recommended targets.
   */
  readonly plannedBytes: number;
  readonly minimumBytes: number;
  readonly recommendedBytes: number;
  readonly daemons: readonly {
    readonly type: string;
    readonly count: number;
    /**
     * The memory target of each daemon in this group. For a daemon without a memory target, this is its estimated
     * memory use.
     */
    readonly bytes: number;
    /**
     * Where `bytes` comes from: "default" (Ceph's default), "budget" (lowered to fit the budget), "pending" (the new
     * target is not applied yet), "operator" (set in Ceph's configuration) or "estimate".
     */
    readonly source: string;
  }[];
}

export interface EtcdFacts {
  /** The etcd keys whose values are damaged. Only the first few keys are listed. */
  readonly damaged: readonly string[];
  /** True if a successor key of the cluster has been lost. */
  readonly keyLost: boolean;
}

export interface StuckVoterChange {
  /** The member that is to gain or lose the voter role. */
  readonly handle: string;
  readonly isRemoval: boolean;
  /** Why the last attempt failed. */
  readonly error: string;
}

export interface RollbackFacts {
  /**
   * Set if an OSD on this node has a newer OSD map than the monitors have, which shows that the monitors were rolled
   * back. `osdEpoch` is the epoch of the OSD's map.
   */
  readonly osdMaps?: { readonly osdEpoch: number } | undefined;
  /**
   * Set if the cluster's only voter was rolled back: its etcd lacks decisions that a member has in its copy of the
   * journal. The value is the journal generation that the missing decisions belong to.
   */
  readonly journalGeneration?: number | undefined;
}

/** The labels that an operator or an operation has set on a node. */
export interface NodeLabels {
  readonly zone?: string;
  readonly name?: string;
  /**
   * Set while the node is being removed from the cluster. `moving` means that the node's data and roles are first moved
   * to other nodes. `dead` means that the node is treated as permanently lost. The label is cleared when the removal is
   * cancelled or complete.
   */
  readonly leaving?: string;
  /**
   * The operator's preference for the voter, monitor, manager and metadata server roles. The value `away` moves these
   * roles off this node, and the value `preferred` moves them onto this node.
   */
  readonly seats?: string;
  /**
   * The PeerId that the host had before it was reinstalled. Set once `cluster take-back` has completed all steps.
   * Earlier versions ignore this label.
   */
  readonly predecessor?: string;
}

/** A request to remove an OSD from Ceph. */
export interface OsdRemoval {
  readonly osd: number;
  /**
   * When the OSD may be removed.
   * - `drain`: once no data depends on the OSD.
   * - `fewer-copies`: as soon as all data stays available without the OSD.
   * - `now`: immediately, even if the OSD holds the only copy of some data.
   * - `replace`: once all other replicas of the OSD's data are complete. The OSD's number is kept for the replacement.
   * - `replace-now`: like `replace`, but immediately.
   */
  readonly mode: "drain" | "fewer-copies" | "now" | "replace" | "replace-now";
  /** RFC 3339. */
  readonly at: string;
  readonly by: PeerId;
}

/**
 * A token with which one node may join without an operator's approval. The document stores only the hash of its secret.
 */
export interface JoinToken {
  /** The name that the joining node gets. */
  readonly name: string;
  /** SHA-256 of the secret, in hexadecimal. */
  readonly hash: string;
  /**
   * The public key, in base64, that verifies proofs of the token. Absent from tokens created by the previous release.
   */
  readonly key?: string | undefined;
  /** RFC 3339. */
  readonly expiresAt: string;
  readonly at: string;
  readonly by: PeerId;
  /** The node that first presented the token, and when. Null while the token is unused. */
  readonly used: { readonly peer: PeerId; readonly at: string } | null;
}

/** The document as the rest of the daemon sees it: only the valid entries, resolved for the current time. */
export interface ClusterDocument {
  readonly settings: Readonly<Record<string, string>>;
  readonly admission: Admission;
  /** The approvals and denials that are in effect. Expired approvals are omitted. */
  readonly approvals: Readonly<Record<PeerId, Approval>>;
  /**
   * The document entries that features define for themselves, such as the desired state of a service, by entry name.
   */
  readonly services: Readonly<Record<string, Json>>;
  readonly labels: Readonly<Record<PeerId, NodeLabels>>;
  readonly nodes: Readonly<Record<PeerId, NodeFacts>>;
  /**
   * The join tokens by ID. A token normally has one value. It has several values if two nodes presented the token to
   * different members at the same time, because each member then recorded a different use. The values are sorted by the
   * time of use, in the same order on every member.
   */
  readonly tokens: Readonly<Record<string, readonly JoinToken[]>>;
  /** The removal requests by OSD UUID. */
  readonly removals: Readonly<Record<string, OsdRemoval>>;
}

/** An entry of the document that is ignored, and the reason. */
export interface DocumentProblem {
  /** Key of the entry, such as `node/12D3…`. */
  readonly path: string;
  readonly text: string;
}

export interface SlowLink {
  readonly interface: string;
  readonly megabits: number;
}
