/** The CRUSH map as plain data. Weights are Ceph's 16.16 fixed-point integers: 65536 is one TiB. */
export interface CrushMap {
  readonly tunables: Readonly<Record<string, number>>;
  readonly types: readonly { readonly id: number; readonly name: string }[];
  readonly devices: readonly { readonly id: number; readonly deviceClass: string | null }[];
  /** The buckets that operators see. The hidden copy of a bucket for each device class is in `classIds`. */
  readonly buckets: readonly Bucket[];
  readonly rules: readonly Rule[];
}

export interface Bucket {
  /** Bucket IDs are negative. */
  readonly id: number;
  readonly name: string;
  readonly type: string;
  readonly algorithm: string;
  /** IDs of the bucket's per-class copies, by device class. CRUSH hashes them, so they affect the mapping. */
  readonly classIds: Readonly<Record<string, number>>;
  /** OSDs (ID 0 or more) and buckets (negative ID). */
  readonly items: readonly { readonly id: number; readonly weight: number }[];
}

export interface Rule {
  readonly id: number;
  readonly name: string;
  readonly type: "replicated" | "erasure" | "msr_firstn" | "msr_indep";
  readonly steps: readonly RuleStep[];
}

/** A step of a rule. `op` is the name in `ceph osd crush rule dump`. */
export type RuleStep =
  | { readonly op: "take"; readonly bucket: string; readonly deviceClass: string | null }
  | { readonly op: `choose${string}`; readonly num: number; readonly type: string }
  | { readonly op: `set_${string}`; readonly num: number }
  | { readonly op: "emit" };

export interface OsdFacts {
  readonly id: number;
  readonly up: boolean;
  /** The epoch of the OSD map in which the OSD last came up. */
  readonly upFrom?: number;
  /** The OSD's reweight value, from 0 (out) to 1 (in). */
  readonly reweight: number;
  /** True if Ceph's timer, and no operator, has marked the OSD out. */
  readonly isAutoOut?: boolean;
  /** True if the OSD itself has the flag `noout`. */
  readonly hasNoout?: boolean;
  /** 0 if the OSD has not reported its size, which is usual for an OSD that is down. */
  readonly sizeBytes: number;
  readonly usedBytes: number;
  /** The part of `usedBytes` that is object data. */
  readonly dataBytes: number;
  /** The names, on the OSD's host, of the disks whose failure stops the OSD. If absent, the OSD has a disk of its own. */
  readonly disks?: readonly string[] | undefined;
}

/** `OsdFacts.disks` by OSD ID. */
export type OsdDisks = ReadonlyMap<number, readonly string[]>;

export interface GroupFacts {
  /** For example `active+clean`; `unknown` if no OSD has reported the group. */
  readonly state: string;
  /** The OSDs that serve the group now. In an erasure-coded pool the index is the shard, and null is a missing shard. */
  readonly acting: readonly (number | null)[];
  /** The OSDs that the group is moving to. Equal to `acting` when nothing moves. */
  readonly up: readonly (number | null)[];
  /** The acting OSDs that have every object of the group. */
  readonly complete: readonly number[];
  /** In an `inconsistent` group, the OSDs with a damaged copy; absent if they are unknown. `complete` includes them. */
  readonly damaged?: readonly number[];
  /** When the last scrub ended; absent in a brief snapshot. */
  readonly scrubbedAt?: string;
  /** The epoch of the OSD map in which the group was last reported. Absent in a brief snapshot. */
  readonly reportedEpoch?: number;
  /** Bytes that one replica or shard occupies on an OSD. */
  readonly copyBytes: number;
  /** Exceptions to CRUSH, usually set by Ceph's balancer: `pg_upmap` and `pg_upmap_items` (from, to). */
  readonly upmap?: readonly number[];
  readonly upmapItems?: readonly (readonly [number, number])[];
}

export interface PoolFacts {
  readonly id: number;
  readonly name: string;
  readonly size: number;
  readonly minSize: number;
  readonly erasure: boolean;
  /**
   * The number of replicas or shards that are needed to read the data: 1 in a replicated pool, and k in an
   * erasure-coded pool.
   */
  readonly dataShards: number;
  /** The name of the pool's CRUSH rule. */
  readonly rule: string;
  /** Number of distinct placements (`pgp_num`) once Ceph has finished adjusting it. */
  readonly placements: number;
  readonly applications: readonly string[];
  /** Bytes that clients have stored, before replication. */
  readonly storedBytes: number;
  /** Ceph's `MAX AVAIL`, which assumes that the OSDs fill in proportion to their weights. */
  readonly reportedFreeBytes?: number;
  /** 0 if the pool has no quota. */
  readonly quotaBytes: number;
  /** Indexed by the group's number within the pool. */
  readonly groups: readonly GroupFacts[];
}

/** Everything that determines where data is and where it would go. Plain data, so tests can write one by hand. */
export interface PlacementSnapshot {
  /** Epoch of the OSD map. */
  readonly epoch: number;
  /** Cluster-wide OSD flags, such as `nobackfill`. */
  readonly flags: readonly string[];
  /** The CRUSH buckets that have the flag `noout`; absent if there are none. */
  readonly nooutBuckets?: readonly string[];
  readonly ratios: { readonly nearfull: number; readonly backfillfull: number; readonly full: number };
  readonly crush: CrushMap;
  readonly osds: readonly OsdFacts[];
  readonly pools: readonly PoolFacts[];
}

/** The OSDs of each group of one pool, indexed like `PoolFacts.groups`. */
export type PoolMapping = readonly (readonly (number | null)[])[];

/** Whether one of a group's OSDs has started again since the group's report, and may therefore lack recent writes. */
export function predatesRestart(
  { acting, reportedEpoch = Infinity }: GroupFacts,
  { osds }: PlacementSnapshot,
): boolean {
  return osds.some(({ id, upFrom = 0 }) => upFrom > reportedEpoch && acting.includes(id));
}
