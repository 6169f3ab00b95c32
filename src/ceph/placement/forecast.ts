import type { PoolFacts } from "./snapshot.ts";

/** What the placement model reports: the cluster as it is now, or as it would be after a change. */
export interface Forecast {
  readonly pools: readonly PoolForecast[];
  /** Every OSD that remains, including OSDs that are down or out. */
  readonly osds: readonly OsdForecast[];
  /** Bytes that Ceph would write to OSDs that do not have them yet. */
  readonly movedBytes: number;
  readonly ratios: { readonly nearfull: number; readonly backfillfull: number; readonly full: number };
}

export interface OsdForecast {
  readonly id: number;
  readonly host: string | null;
  readonly rack: string | null;
  readonly deviceClass: string | null;
  readonly up: boolean;
  /** The OSD's capacity in bytes; 0 if it is unknown. */
  readonly sizeBytes: number;
  readonly usedBytes: number;
  /** `usedBytes / sizeBytes`. It exceeds 1 if the data would not fit, and is 0 if the size is unknown. */
  readonly fill: number;
  /** How much `usedBytes` exceeds the OSD's usage now; negative if the OSD would hold less. */
  readonly addedBytes: number;
  readonly groups: number;
}

export interface PoolForecast
  extends Pick<PoolFacts, "id" | "name" | "size" | "minSize" | "erasure" | "dataShards" | "rule"> {
  /** The widest bucket type over which the rule spreads data, such as `host`. */
  readonly failureDomain: string;
  /** The device class to which the rule is restricted. */
  readonly deviceClass: string | null;
  /** The number of OSDs that the rule can choose and that are marked `in`, and the number of their failure domains. */
  readonly candidates: { readonly osds: number; readonly domains: number };
  /**
   * The hosts that the rule can reach but that belong to no failure domain of the rule, such as a host outside all
   * racks. Whenever CRUSH chooses such a host, it omits one replica.
   */
  readonly strayHosts: readonly string[];
  /**
   * The OSDs of each placement group, including OSDs that are down. A null entry stands for a shard that has no OSD.
   */
  readonly mapping: readonly (readonly (number | null)[])[];
  /**
   * The number of placement groups that have fewer than `size` OSDs. If this is a prediction, Ceph could never make
   * these placement groups clean.
   */
  readonly unmappable: number;
  /** Number of groups that have fewer than `size` usable replicas or shards. */
  readonly degraded: number;
  /** Number of groups that have fewer than `min_size` usable replicas or shards. A damaged copy is not usable. */
  readonly belowMinSize: number;
  /** Number of groups that have too few usable replicas or shards to read their data at all. */
  readonly unreadable: number;
  /**
   * Number of groups on which Ceph has no current report. If this is not 0, the other figures may be too optimistic.
   */
  readonly unknown: number;
  /** The IDs of the groups that have a damaged copy. Empty in a prediction, which describes only the layout. */
  readonly damaged: readonly string[];
  /** Like `tolerates`, but damaged copies do not count even in a prediction. Absent if the pool has no damage. */
  readonly toleratesUnrepaired?: Tolerance;
  /** How many further failures, in the worst combination, leave all I/O running. */
  readonly tolerates: Tolerance;
  /** How many further failures, in the worst combination, lose no data. */
  readonly keepsData: Tolerance;
  /** The fullest OSD that holds a group of the pool; null if no such OSD has reported its size. */
  readonly fullest: OsdForecast | null;
  /** Bytes that clients can write to this pool alone until an OSD reaches the full ratio. Ignores quotas. */
  readonly writableBytes: number;
  /** The OSD that would reach the full ratio first. */
  readonly limitedBy: OsdForecast | null;
  /** Bytes that each OSD receives for each byte that clients write to the pool, by OSD ID. */
  readonly shares: ReadonlyMap<number, number>;
  readonly movedCopies: number;
  readonly movedBytes: number;
}

/** The numbers of OSDs, disks, hosts or racks that can fail. A count is -1 if too many are down or incomplete already. */
export interface Tolerance {
  readonly osds: number;
  /** Lower than `osds` if several OSDs of a placement group use the same disk. Claims about failures use this count. */
  readonly disks: number;
  readonly hosts: number;
  /** The number of racks that can fail. A host that is in no rack counts as a rack of its own. */
  readonly racks: number;
  /** The OSDs, hosts and racks that are single points of failure: the failure of any one of them is not tolerated. */
  readonly criticalOsds: readonly number[];
  /** Each disk as the list of its OSDs that hold the data. */
  readonly criticalDisks: readonly (readonly number[])[];
  readonly criticalHosts: readonly string[];
  readonly criticalRacks: readonly string[];
}
