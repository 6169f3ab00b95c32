import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Admission } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";

/** A member's address in one of Ceph's networks, listed because it has an outage or is on Wi-Fi. */
export interface CephLink {
  readonly interface: string;
  readonly address: string;
  /** "no-carrier" or "no-address". */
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
  /** The kernel's name for the disk, or the OSD's path if it is not on a named disk. */
  readonly name: string;
  readonly model: string;
  readonly serial: string;
  /** The size of the OSD's device, which may be only a part of the disk. */
  readonly bytes: number;
  /** Sentences that describe signs of failure of the disk. Absent if there are none. */
  readonly signs?: readonly string[] | undefined;
}

export interface FailedProbe {
  readonly service: string;
  /** Completes the sentence "The daemon ...". */
  readonly problem: string;
  /** The last error in the daemon's log. */
  readonly lastError: string | null;
}

/**
 * What a node reports about itself. Only that node writes and signs its facts. They contain no liveness information or
 * other rapidly changing values.
 */
export interface NodeFacts {
  readonly name: string;
  /** The IP addresses on which the node's mesh and lobby listen. */
  readonly addresses: readonly string[];
  readonly meshPort: number;
  readonly lobbyPort: number;
  readonly version: string;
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
     * The OSD's state according to its supervisor, and the reason if it is not running. Absent from nodes of an earlier
     * version.
     */
    readonly state?: string | undefined;
    readonly reason?: string | undefined;
    /** The `OsdFault` that `reason` describes. Absent from nodes of an earlier version. */
    readonly fault?: string | undefined;
    /** Absent if the OSD's data device is not encrypted, and from nodes of an earlier version. */
    readonly encrypted?: boolean | undefined;
    /** The parts of an encrypted OSD that are on an unencrypted device; absent if there are none. */
    readonly unencrypted?: readonly ("wal" | "db")[] | undefined;
    readonly devices?: readonly OsdDevice[] | undefined;
  }[];
  readonly services: readonly string[];
  /** The services whose daemon has exited and is waiting to be restarted. Absent from nodes of an earlier version. */
  readonly failing?: readonly string[] | undefined;
  /** Some of the daemons of the `failing` services, each with its last error. Absent if there are none. */
  readonly exits?:
    | readonly { readonly kind: string; readonly osd?: number | undefined; readonly error: string | null }[]
    | undefined;
  /** Some of the daemons, such as `osd.3`, that keep being killed by signal 9. Absent if there are none. */
  readonly killed?: readonly string[] | undefined;
  /** Some of the exports that the node's NFS gateway could not mount. Absent if there are none. */
  readonly missingExports?: readonly string[] | undefined;
  /** Why the node's SMB gateway could not apply the current shares and users. */
  readonly shareUpdateError?: string | undefined;
  /** The connection limit of the node's SMB gateway. Absent unless the gateway has reached that limit recently. */
  readonly reachedShareLimit?: number | undefined;
  /**
   * Why the node could not start the gateways that follow the virtual IP. Absent if it could, or if it cannot hold that
   * address.
   */
  readonly gatewayObstacle?: string | undefined;
  /** The services that are deployed on the node and fail their probes. Absent if there are none. */
  readonly notAnswering?: readonly FailedProbe[] | undefined;
  /** Some of the members that this node cannot reach although other members can. Absent if there are none. */
  readonly unreached?: readonly string[] | undefined;
  /**
   * The node's relayed requests include the ID of the target's replay cache (mesh/host/replay-cache.ts), so any request
   * without an ID predates its upgrade. Absent from nodes of an earlier version.
   */
  readonly namesMemory?: boolean | undefined;
  /** The newest format that the node's version supports. Absent from nodes that support only the initial format. */
  readonly format?: number | undefined;
  /**
   * The node does not bootstrap Ceph if the cluster has adopted or deferred it. Absent from nodes of an earlier
   * version.
   */
  readonly knowsOrigin?: boolean | undefined;
  /** The service types that the node's version supports. Absent from nodes of an earlier version. */
  readonly serviceKinds?: readonly string[] | undefined;
  /** The node can announce the cluster's name. Absent from nodes of an earlier version. */
  readonly announcesName?: boolean | undefined;
  /** The node applies a share's client lists for SMB and NFS separately. Absent from nodes of an earlier version. */
  readonly separatesClientLists?: boolean | undefined;
  /** Absent from nodes of an earlier version, which cannot move monitors on request. */
  readonly cephLinks?: readonly CephLink[] | undefined;
  /** Network cards in Ceph's networks that have negotiated 100 Mbit/s or less. Absent if there are none. */
  readonly slowLinks?: readonly SlowLink[] | undefined;
  /** The virtual IPs that the node currently holds. Absent if there are none. */
  readonly virtualIps?: readonly HeldVirtualIp[] | undefined;
  /** Absent unless the node has evidence that a monitor or the only voter was rolled back. */
  readonly rollback?: RollbackFacts | undefined;
  /** Absent unless the node is a voter whose etcd has a fault that it cannot repair. */
  readonly etcd?: EtcdFacts | undefined;
  /** Absent from nodes of an earlier version, which do not budget their memory. */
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
  /** The expected use with the current targets, the smallest targets and the recommended targets. */
  readonly plannedBytes: number;
  readonly minimumBytes: number;
  readonly recommendedBytes: number;
  readonly daemons: readonly {
    readonly type: string;
    readonly count: number;
    /** The target of each of these daemons, or an estimate if they have no target. */
    readonly bytes: number;
    /** "default", "budget", "pending", "operator" or "estimate". */
    readonly source: string;
  }[];
}

export interface EtcdFacts {
  /** The first few keys whose values are damaged. */
  readonly damaged: readonly string[];
  /** True if a key that replaced the cluster's first key has been lost. */
  readonly keyLost: boolean;
}

export interface RollbackFacts {
  /** An OSD of the node has a newer map than the monitors. */
  readonly osdMaps?: { readonly osdEpoch: number } | undefined;
  /** The generation in which the only voter's etcd lacks decisions that a member has recorded. */
  readonly journalGeneration?: number | undefined;
}

/** The labels that an operator has set on a node. */
export interface NodeLabels {
  readonly zone?: string;
  readonly name?: string;
  /**
   * The node is being removed. The value is `moving` if its data and roles are moved away first, or `dead`. Only
   * `forget` clears this label.
   */
  readonly leaving?: string;
  /**
   * Whether the node should have the voter, monitor, manager and metadata server roles: `away` moves them to other
   * nodes, and `preferred` moves them to this node.
   */
  readonly seats?: string;
}

/** A request to remove an OSD from Ceph. */
export interface OsdRemoval {
  readonly osd: number;
  /**
   * When the OSD may be removed.
   * - `drain`: once no data depends on it.
   * - `fewer-copies`: as soon as all data stays available without it.
   * - `now`: immediately, whatever it stores.
   * - `replace`: once all other replicas are complete. The OSD's number is kept.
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
  /** The features' entries, such as the desired state of services, by name. */
  readonly services: Readonly<Record<string, Json>>;
  readonly labels: Readonly<Record<PeerId, NodeLabels>>;
  readonly nodes: Readonly<Record<PeerId, NodeFacts>>;
  /**
   * The join tokens by ID. If two nodes presented a token to different members at the same time, both uses are listed.
   * The earlier use comes first, in the same order on every member.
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
