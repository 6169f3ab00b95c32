import type { Fsid, OsdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";

/**
 * The options of every call. After DEADLINE_EXCEEDED the outcome is unknown, so the caller must read the state
 * again.
 */
export interface CallOptions {
  /** The timeout in milliseconds; default 10 s. */
  readonly deadlineMs?: number;
  readonly signal?: AbortSignal;
  /**
   * Set to true for a monitor command that must not wait in the queue of the `ceph` child process. That queue can be
   * blocked by a query to a host that has failed (see `UrgentChild`).
   */
  readonly urgent?: boolean;
}

export interface MonitorAddress {
  readonly type: "v1" | "v2" | "any";
  /** `10.0.0.1:3300` or `[fd00::1]:3300`. */
  readonly address: string;
}

export interface Monitor {
  readonly name: string;
  readonly rank: number;
  readonly addresses: readonly MonitorAddress[];
}

export interface MonMap {
  readonly epoch: number;
  readonly fsid: Fsid;
  /** Sorted by name. */
  readonly monitors: readonly Monitor[];
}

export type MonitorState =
  "probing" | "synchronizing" | "electing" | "leader" | "peon" | "shutdown" | "unknown";

/** The status of one monitor, which it also reports without a quorum. */
export interface MonStatus {
  readonly name: string;
  readonly rank: number;
  readonly state: MonitorState;
  /** Whether the monitor with the lowest rank wins an election. This is Ceph's default election strategy. */
  readonly electsByRank: boolean;
  /** The names of the monitors in quorum, as this monitor sees it; empty if there is no quorum. */
  readonly quorum: readonly string[];
  readonly monMap: MonMap;
}

export interface QuorumStatus {
  readonly quorum: readonly string[];
  readonly monMap: MonMap;
}

export interface HealthCheck {
  readonly code: string;
  readonly severity: "HEALTH_WARN" | "HEALTH_ERR" | "HEALTH_OK";
  readonly message: string;
  readonly count: number;
  readonly muted: boolean;
}

export interface CephHealth {
  readonly status: "HEALTH_OK" | "HEALTH_WARN" | "HEALTH_ERR";
  readonly checks: readonly HealthCheck[];
}

export interface CephStatus {
  readonly fsid: Fsid;
  readonly health: CephHealth;
  readonly quorum: readonly string[];
  readonly monitors: number;
  /** The epochs of the monitor map and the OSD map; null if Ceph does not report them. */
  readonly epochs: { readonly monitors: number | null; readonly osds: number | null };
  /** The epoch of the map of file systems and metadata servers. */
  readonly fileSystemEpoch?: number;
  readonly osds: { readonly total: number; readonly up: number; readonly in: number };
  readonly pgs: {
    readonly total: number;
    /** Number of placement groups by state, `active+clean` → 33. */
    readonly states: Readonly<Record<string, number>>;
    readonly pools: number;
    readonly objects: number;
    /** The number of objects that no running OSD has. */
    readonly unfound: number;
  };
  /** Counts of object replicas. Absent if no replica is degraded or misplaced. */
  readonly recovery?: Readonly<Record<"degraded" | "misplaced" | "total" | "perSecond", number>>;
  readonly bytes: {
    readonly used: number;
    readonly available: number;
    readonly total: number;
  };
  readonly mgr: { readonly available: boolean };
}

export interface PlacementGroup {
  /** The ID of the group's pool. */
  readonly pool: number;
  /** For example `active+clean`. */
  readonly state: string;
  /** The OSDs that served the group at its last report. The ID 2147483647 marks a position without an OSD. */
  readonly acting: readonly number[];
}

export interface NewOsd {
  readonly osd: OsdId;
  /** The OSD's cephx key. */
  readonly key: string;
}

export interface OsdNode {
  readonly id: OsdId;
  readonly name: string;
  readonly up: boolean;
  /** The share of its normal data that the OSD receives, from 0 (out) to 1. */
  readonly reweight: number;
  /** Set if microcephd has temporarily changed the OSD's primary affinity to route I/O around a broken network link. */
  readonly isBypassed?: true;
  readonly crushWeight: number;
  readonly deviceClass: string | null;
  /** The name of the OSD's host bucket; null if the OSD is not in the CRUSH tree. */
  readonly host: string | null;
  readonly rack: string | null;
  /**
   * Set if the OSD's host has not been assigned to a zone yet. Such a host is kept below a separate CRUSH root, so no
   * CRUSH rule places data on the OSD.
   */
  readonly awaitsZone?: true;
}

/** A node of the CRUSH tree above the OSDs. */
export interface CrushBucket {
  readonly name: string;
  /** `host`, `rack`, `root` … */
  readonly type: string;
  /** Null for a root. */
  readonly parent: string | null;
  /** The number of buckets and OSDs directly below this bucket. */
  readonly items: number;
}

export interface OsdTree {
  readonly osds: readonly OsdNode[];
  readonly buckets: readonly CrushBucket[];
  /** All host buckets, including empty ones, each with its rack. */
  readonly hosts: readonly { readonly name: string; readonly rack: string | null }[];
}

/** The usage of one OSD, from `osd df`. */
export interface OsdUsage {
  readonly id: OsdId;
  readonly sizeKiB: number;
  readonly availableKiB: number;
}

export interface OsdDumpEntry {
  readonly id: OsdId;
  /**
   * Ceph clears the UUID of a destroyed OSD. Such an OSD gets a UUID derived from its ID here, so that all
   * UUIDs stay distinct.
   */
  readonly uuid: string;
  readonly up: boolean;
  readonly in: boolean;
  /** True if the OSD was destroyed. Its ID and its weight are reserved for a replacement. */
  readonly destroyed: boolean;
}

export interface OsdDump {
  readonly epoch: number;
  readonly fsid: Fsid;
  readonly osds: readonly OsdDumpEntry[];
  /** One more than the highest ID that an OSD has ever had. */
  readonly maxOsd?: number | undefined;
  readonly flags: readonly string[];
  readonly fullRatio: number;
}

export interface CrushRule {
  readonly id: number;
  readonly name: string;
  /**
   * The bucket type (`osd`, `host` or `rack`) of the rule's `chooseleaf` or `choose` step; null if the rule has no such
   * step.
   */
  readonly failureDomain: string | null;
  /** Absent if the rule uses all classes. */
  readonly deviceClass?: string;
}

export interface Pool {
  /** Set if this is the metadata pool of a file system. */
  readonly holdsMetadata?: true;
  readonly id: number;
  readonly name: string;
  readonly size: number;
  readonly minSize: number;
  readonly crushRule: number;
  readonly pgNum: number;
  /** The number of placement groups that the autoscaler will soon give the pool, even if the pool stays empty. */
  readonly pgNumSoon: number;
  readonly erasure: boolean;
  readonly applications: readonly string[];
  /** Present while Ceph blocks writes to the pool, because an OSD is full or the pool's quota is used up. */
  readonly isFull?: true;
  /** Present while the pool's fullest OSD is between the nearfull ratio and the full ratio. */
  readonly isNearlyFull?: true;
  /** The entries of the application metadata whose keys start with `microceph_`. Absent if there are none. */
  readonly tags?: Readonly<Record<string, string>>;
}

export interface NewPool {
  /** The number of placement groups; Ceph's default if absent. */
  readonly pgNum?: number;
  /**
   * True to turn the autoscaler off. Otherwise the autoscaler adjusts the number of placement groups to the pool's
   * data, but never below `pgNum`.
   */
  readonly fixed?: boolean;
  readonly rule?: string;
  /** Makes the pool erasure-coded. */
  readonly erasureProfile?: string;
  readonly size?: number;
}

/** One value in the monitors' configuration database. */
export interface ConfigEntry {
  readonly section: string;
  /** Narrows the section, as `class:ssd` does; empty otherwise. */
  readonly mask: string;
  readonly name: string;
  readonly value: string;
}

export interface MgrStat {
  readonly epoch: number;
  readonly available: boolean;
  readonly activeName: string | null;
}

export interface MdsStat {
  /** The names of the metadata servers that hold a rank. `standby` lists the others. */
  readonly active: readonly string[];
  readonly standby: readonly string[];
  /**
   * The metadata servers in `active` that have taken over a rank and are waiting for clients to reconnect or to replay
   * their requests (`up:reconnect`, `up:clientreplay`).
   */
  readonly waiting: readonly string[];
  /** The metadata servers in `active` that are still taking over their rank. This includes the servers in `waiting`. */
  readonly takingOver: readonly string[];
  readonly fileSystems: readonly string[];
  /** The file systems that have a rank without an active metadata server. */
  readonly unserved: readonly string[];
}

/**
 * The Ceph commands that this product uses, with typed replies. Every method can throw CEPH_UNREACHABLE (no
 * monitor accepted the connection), CEPH_REFUSED (with `data.errno`, such as `ENOENT`), DEADLINE_EXCEEDED or
 * CANCELLED.
 */
export interface CephCommands {
  /** Starts the processes for urgent commands and for evictions in advance. They end by themselves. */
  prepareUrgent(options?: CallOptions): Promise<void>;
  /** Stops the long-lived `ceph` process. */
  stop(): Promise<void>;
  /** Reconnects to the monitors that ceph.conf lists now. */
  reconnect(): void;

  /**
   * The status of a monitor on this node, through its admin socket. This is fast and needs no quorum. Throws
   * CEPH_DAEMON_DOWN.
   */
  monStatus(handle: string, options?: CallOptions): Promise<MonStatus>;
  quorumStatus(options?: CallOptions): Promise<QuorumStatus>;
  monMap(options?: CallOptions): Promise<MonMap>;
  /** Runs `mon remove NAME`. It succeeds even if the name is not in the map. */
  monRemove(name: string, options?: CallOptions): Promise<void>;

  health(options?: CallOptions): Promise<CephHealth>;
  status(options?: CallOptions): Promise<CephStatus>;
  /**
   * Call this first in a check before a planned stop or an erasure, but never in an emergency. Ceph describes the
   * placement groups as of the manager's last report, so this waits for the next report if the manager's tick may be
   * long. Otherwise it needs no manager. Throws DEADLINE_EXCEEDED after three long ticks.
   */
  awaitReport(options?: CallOptions): Promise<void>;
  mgrStat(options?: CallOptions): Promise<MgrStat>;
  mdsStat(options?: CallOptions): Promise<MdsStat>;

  /** Registers an OSD. The same UUID always gives the same OSD. `id` reuses the ID of a destroyed OSD. */
  osdNew(uuid: string, options?: CallOptions & { readonly id?: OsdId }): Promise<NewOsd>;
  osdStat(options?: CallOptions): Promise<{ readonly epoch: number }>;
  osdTree(options?: CallOptions): Promise<OsdTree>;
  osdDf(options?: CallOptions): Promise<OsdUsage[]>;
  osdDump(options?: CallOptions): Promise<OsdDump>;
  /** The placement groups that have data on an OSD, which must be up. This needs a manager. */
  placementGroupsOf(osd: OsdId, options?: CallOptions): Promise<PlacementGroup[]>;
  /** All placement groups, as their OSDs last reported them to the manager. */
  placementGroups(options?: CallOptions): Promise<PlacementGroup[]>;

  /** Whether the OSD can be destroyed without reducing any data's replicas; null while Ceph lacks the statistics. */
  safeToDestroy(osd: OsdId, options?: CallOptions): Promise<boolean | null>;
  /** Whether all data stays available without these OSDs; null while Ceph cannot determine that. */
  okToStop(osds: readonly OsdId[], options?: CallOptions): Promise<boolean | null>;

  crushRules(options?: CallOptions): Promise<CrushRule[]>;
  /**
   * The tunable `choose_total_tries`: how many attempts CRUSH makes to place a replica before it omits the
   * replica.
   */
  chooseTries(options?: CallOptions): Promise<number>;
  /**
   * Sets the tunable `choose_total_tries`. Ceph refuses the change if somebody else changes the CRUSH map at the same
   * time.
   */
  setChooseTries(tries: number, options?: CallOptions): Promise<void>;
  /** Creates a replicated rule below the root `default`, unless a rule of that name exists. Returns the rule's ID. */
  createReplicatedRule(name: string, failureDomain: string, options?: CallOptions): Promise<number>;
  /**
   * Creates a replicated rule from steps in CRUSH syntax, and returns its ID. An existing rule of that name is kept.
   * Ceph refuses the change if somebody else changes the CRUSH map at the same time.
   */
  createRuleFromSteps(name: string, steps: readonly string[], options?: CallOptions): Promise<number>;
  /**
   * Decompiles the CRUSH map (`crushtool -d`), passes the text to `edit`, and installs the result as the new map. Ceph
   * refuses with EPERM if somebody else changes the map at the same time.
   */
  editCrushSource(edit: (source: string) => string, options?: CallOptions): Promise<void>;

  pools(options?: CallOptions): Promise<Pool[]>;
  /** The bytes that clients have stored in each pool, before replication, by pool name. This needs a manager. */
  poolUsage(options?: CallOptions): Promise<ReadonlyMap<string, number>>;
  setPool(
    pool: string,
    key: string,
    value: string,
    options?: CallOptions & { readonly force?: boolean },
  ): Promise<void>;
  /** Idempotent: an existing pool is left as it is. */
  createPool(pool: string, options?: CallOptions & NewPool): Promise<void>;
  enableApplication(pool: string, application: string, options?: CallOptions): Promise<void>;

  configSet(who: string, key: string, value: string, options?: CallOptions): Promise<void>;
  configRemove(who: string, key: string, options?: CallOptions): Promise<void>;
  /**
   * The value in the monitors' database for exactly this section (`global`, `osd`, `mon.n1`); undefined if it
   * is not set.
   */
  configGet(who: string, key: string, options?: CallOptions): Promise<string | undefined>;
  /** Every value in the monitors' database. */
  configDump(options?: CallOptions): Promise<readonly ConfigEntry[]>;

  /** The key of an entity. If the entity does not exist, it is created with these capabilities. */
  authGetOrCreate(
    entity: string,
    capabilities: Readonly<Record<string, string>>,
    options?: CallOptions,
  ): Promise<string>;
  authRemove(entity: string, options?: CallOptions): Promise<void>;

  /** A value of the monitors' key store (`config-key`); undefined when it is unset. */
  secret(key: string, options?: CallOptions): Promise<string | undefined>;
  /** All values of the key store whose keys begin with the prefix, as of one moment. No value appears in an error. */
  secrets(prefix: string, options?: CallOptions): Promise<ReadonlyMap<string, string>>;
  /**
   * Stores a value in the key store. The value is passed on standard input, so it appears in no argument, log
   * or error.
   */
  setSecret(key: string, value: string, options?: CallOptions): Promise<void>;
  /** Removes a value from the monitors' key store. Idempotent. */
  removeSecret(key: string, options?: CallOptions): Promise<void>;

  /**
   * Runs a command that reads a file (`-i`). The content is passed on standard input, so it appears in no
   * argument, log or error.
   */
  runWithInput(command: readonly string[], input: string, options?: CallOptions): Promise<Json>;

  /** Runs any other command. Each element is one argument, and flags start with `--`. */
  run(command: readonly string[], options?: CallOptions): Promise<Json>;
}
