import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Admission } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";

/** An address of a member in one of Ceph's networks that has an outage or is on Wi-Fi. */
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

/** A physical disk below an OSD. */
export interface OsdDevice {
  readonly role: "data" | "db" | "wal";
  /** The kernel's name of the disk, or the path of an OSD that has none. */
  readonly name: string;
  readonly model: string;
  readonly serial: string;
  /** The size of the OSD's device, which may be only a part of the disk. */
  readonly bytes: number;
  /** Sentences that speak against the disk; absent while there is none. */
  readonly signs?: readonly string[] | undefined;
}

export interface FailedProbe {
  readonly service: string;
  /** Completes the sentence "The daemon ...". */
  readonly problem: string;
  /** From the daemon's log. */
  readonly lastError: string | null;
}

/** What a node says of itself; written and signed only by that node. No liveness, nothing that flaps. */
export interface NodeFacts {
  readonly name: string;
  /** IP addresses on which its mesh and lobby listen. */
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
    /** What its supervisor says of it, and why it does not run; absent from nodes of an earlier version. */
    readonly state?: string | undefined;
    readonly reason?: string | undefined;
    /** Absent if its data device is not encrypted, and from nodes of an earlier version. */
    readonly encrypted?: boolean | undefined;
    /** The parts of an encrypted OSD that are on an unencrypted device; absent if there are none. */
    readonly unencrypted?: readonly ("wal" | "db")[] | undefined;
    readonly devices?: readonly OsdDevice[] | undefined;
  }[];
  readonly services: readonly string[];
  /** Those whose program has ended and waits to be started again; absent from nodes of an earlier version. */
  readonly failing?: readonly string[] | undefined;
  /** Some of the daemons behind `failing`, each with its last error; absent while there is none. */
  readonly exits?:
    | readonly { readonly kind: string; readonly osd?: number | undefined; readonly error: string | null }[]
    | undefined;
  /** Some of the daemons, such as `osd.3`, that keep being killed by signal 9; absent while there is none. */
  readonly killed?: readonly string[] | undefined;
  /** Some of the exports that its NFS gateway could not mount; absent while there is none. */
  readonly missingExports?: readonly string[] | undefined;
  /** Why its SMB gateway could not apply the current shares and users. */
  readonly shareUpdateError?: string | undefined;
  /** The limit on connections of its SMB gateway; absent unless the gateway has reached that limit recently. */
  readonly reachedShareLimit?: number | undefined;
  /** Why it could not start the gateways that follow the virtual IP; absent if it could, or cannot hold that address. */
  readonly gatewayObstacle?: string | undefined;
  /** The services that are deployed on the node and fail their probes; absent while there is none. */
  readonly notAnswering?: readonly FailedProbe[] | undefined;
  /** Some of the members that it does not reach although others do; absent while there is none. */
  readonly unreached?: readonly string[] | undefined;
  /**
   * Its relayed requests name the memory that they are for (mesh/host/relay-memory.ts): any other is from before its
   * upgrade. Absent from nodes of an earlier version.
   */
  readonly namesMemory?: boolean | undefined;
  /** The newest format that its version supports. Absent from nodes that support only the initial format. */
  readonly format?: number | undefined;
  /** It bootstraps no Ceph where one is adopted or deferred. Absent from nodes of an earlier version. */
  readonly knowsOrigin?: boolean | undefined;
  /** The types of the services that its version knows. Absent from nodes of an earlier version. */
  readonly serviceKinds?: readonly string[] | undefined;
  /** It can announce the cluster's name. Absent from nodes of an earlier version. */
  readonly announcesName?: boolean | undefined;
  /** It keeps a share's client lists for SMB and NFS apart. Absent from nodes of an earlier version. */
  readonly separatesClientLists?: boolean | undefined;
  /** Absent from nodes of an earlier version, which cannot move monitors on request. */
  readonly cephLinks?: readonly CephLink[] | undefined;
  /** Network cards in Ceph's networks that have negotiated 100 Mbit/s or less. Absent if there are none. */
  readonly slowLinks?: readonly SlowLink[] | undefined;
  /** Absent while it holds none. */
  readonly virtualIps?: readonly HeldVirtualIp[] | undefined;
  /** Absent unless the node has evidence that a monitor or the only voter was rolled back. */
  readonly rollback?: RollbackFacts | undefined;
  /** Absent unless the node is a voter whose etcd has a fault that it cannot repair. */
  readonly etcd?: EtcdFacts | undefined;
  /** Absent from nodes of an earlier version, which do not budget their memory. */
  readonly memory?: MemoryFacts | undefined;
  /** How many addresses, disks, OSDs and services it has besides, for which there is no room. */
  readonly leftOut?: Readonly<Record<string, number>> | undefined;
}

/** A node's memory, and how the node divides it among its daemons. */
export interface MemoryFacts {
  /** The RAM, or the limit of the control group if that is lower. */
  readonly totalBytes: number;
  readonly limitedByCgroup: boolean;
  /** What Ceph and microcephd may use. */
  readonly budgetBytes: number;
  /** What they are expected to use with the present targets, the smallest targets and the recommended targets. */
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
  /** The first keys whose values are damaged. */
  readonly damaged: readonly string[];
  /** A key that replaced the cluster's first key is lost. */
  readonly keyLost: boolean;
}

export interface RollbackFacts {
  /** An OSD of the node has a newer map than the monitors. */
  readonly osdMaps?: { readonly osdEpoch: number } | undefined;
  /** The generation in which the only voter's etcd lacks decisions that a member has recorded. */
  readonly journalGeneration?: number | undefined;
}

/** What operators call a node and where they say it stands. */
export interface NodeLabels {
  readonly zone?: string;
  readonly name?: string;
  /** It is to leave the cluster: `moving` what it carries first, or `dead`. Only `forget` takes this back. */
  readonly leaving?: string;
  /** Its vote, monitor, manager and metadata server are for others (`away`), or theirs for it (`preferred`). */
  readonly seats?: string;
}

/** The request that an OSD is taken out of Ceph. */
export interface OsdRemoval {
  readonly osd: number;
  /**
   * `drain`: once nothing depends on it. `fewer-copies`: as soon as data stays served. `now`: whatever it holds.
   * `replace`: its number is kept, once all other copies are whole; `replace-now`: whatever it holds.
   */
  readonly mode: "drain" | "fewer-copies" | "now" | "replace" | "replace-now";
  /** RFC 3339. */
  readonly at: string;
  readonly by: PeerId;
}

/** A word by which one node may join without another word of an operator. Of its secret only the hash is here. */
export interface JoinToken {
  /** Name that the node gets. */
  readonly name: string;
  /** SHA-256 of the secret, in hexadecimal. */
  readonly hash: string;
  /** Base64 of the public key by which a proof of it is checked; none of a token that the release before made. */
  readonly key?: string | undefined;
  /** RFC 3339. */
  readonly expiresAt: string;
  readonly at: string;
  readonly by: PeerId;
  /** Who showed it first, and when; null before. */
  readonly used: { readonly peer: PeerId; readonly at: string } | null;
}

/** The document as the rest of the daemon sees it: only what is valid, resolved for this moment. */
export interface ClusterDocument {
  readonly settings: Readonly<Record<string, string>>;
  readonly admission: Admission;
  /** Verdicts that hold now; a lapsed approval is absent. */
  readonly approvals: Readonly<Record<PeerId, Approval>>;
  /** Wanted services, by name. */
  readonly services: Readonly<Record<string, Json>>;
  readonly labels: Readonly<Record<PeerId, NodeLabels>>;
  readonly nodes: Readonly<Record<PeerId, NodeFacts>>;
  /**
   * By their ids. Shown to two members at the same moment, one may have been used by two nodes: then each is here,
   * the earlier first, the same on every member.
   */
  readonly tokens: Readonly<Record<string, readonly JoinToken[]>>;
  /** By the uuid of the OSD. */
  readonly removals: Readonly<Record<string, OsdRemoval>>;
}

/** A part of the document that is not used, and why. */
export interface DocumentProblem {
  /** Key of the entry, such as `node/12D3…`. */
  readonly path: string;
  readonly text: string;
}

export interface SlowLink {
  readonly interface: string;
  readonly megabits: number;
}
