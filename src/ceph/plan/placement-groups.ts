/**
 * The default of mon_max_pg_per_osd up to Ceph 20; Ceph 21 has 500. This value is used only if Ceph does not report its
 * default.
 */
export const cephPerOsd = 250;
/**
 * The number of placement groups of a new pool. With Ceph's default of 32, the pools of S3 and of one file system would
 * exceed Ceph's limit of placement groups per OSD in a cluster with three disks.
 */
export const newPoolPgs = 16;
/** With fewer placement groups than this, a pool's data is spread too unevenly. */
const fewest = 4;
/** Ceph calculates the cluster's limit of placement groups as if the cluster had at least this many OSDs. */
const countedOsds = 3;

export interface PgFacts {
  readonly pools: readonly { readonly pgNumSoon: number; readonly size: number }[];
  /** The number of OSDs that are in. */
  readonly osds: number;
  readonly perOsd: number;
}

/** How many more placement group replicas the cluster can have before it reaches Ceph's limit (mon_max_pg_per_osd). */
export function pgCapacity({ pools, osds, perOsd }: PgFacts): number {
  const made = pools.reduce((sum, { pgNumSoon, size }) => sum + pgNumSoon * size, 0);
  return Math.max(0, perOsd * Math.max(osds, countedOsds) - made);
}

/**
 * The number of placement groups that each of `count` new pools can have: the desired number, halved until it
 * fits. Null if even the minimum does not fit.
 */
export function fittingPgNum(
  capacity: number,
  { count, size, wanted }: { readonly count: number; readonly size: number; readonly wanted: number },
): number | null {
  for (let pgNum = wanted; pgNum >= Math.min(wanted, fewest); pgNum = Math.floor(pgNum / 2)) {
    if (pgNum * size * count <= capacity) return pgNum;
  }
  return null;
}
