/** The default of mon_max_pg_per_osd up to Ceph 20; Ceph 21 has 500. It is used only if Ceph does not report its own. */
export const cephPerOsd = 250;
/** Placement groups of a new pool: with Ceph's 32, S3 and one file system do not fit on three disks. */
export const newPoolPgs = 16;
/** Fewer spread what a pool holds too unevenly. */
const fewest = 4;
/** Ceph counts this many OSDs at least. */
const countedOsds = 3;

export interface PgFacts {
  readonly pools: readonly { readonly pgNumSoon: number; readonly size: number }[];
  /** OSDs that are in. */
  readonly osds: number;
  readonly perOsd: number;
}

/** Copies of placement groups that may be made yet. */
export function pgCapacity({ pools, osds, perOsd }: PgFacts): number {
  const made = pools.reduce((sum, { pgNumSoon, size }) => sum + pgNumSoon * size, 0);
  return Math.max(0, perOsd * Math.max(osds, countedOsds) - made);
}

/** Placement groups that each of so many pools can have: what is wanted, or a smaller power of two; null: none fit. */
export function fittingPgNum(
  capacity: number,
  { count, size, wanted }: { readonly count: number; readonly size: number; readonly wanted: number },
): number | null {
  for (let pgNum = wanted; pgNum >= Math.min(wanted, fewest); pgNum = Math.floor(pgNum / 2)) {
    if (pgNum * size * count <= capacity) return pgNum;
  }
  return null;
}
