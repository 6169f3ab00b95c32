// Ceph computes a pool's stored bytes from the last reports of all OSDs, including those that are down. Once the
// copies of a failed disk are recreated elsewhere, they count twice.
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import type { PlacementSnapshot, PoolFacts } from "#ceph/placement/snapshot.ts";

const objectSizes = z.object({ num_bytes: z.number(), num_omap_bytes: z.number() });
const poolStats = z.object({
  pool_stats: z.array(z.object({ poolid: z.int(), stat_sum: objectSizes })).default([]),
});

/**
 * Limits each pool's stored bytes to the sizes of its objects, which are exact except for sparse objects. It asks Ceph only
 * while an OSD is down.
 */
export async function withoutDownReplicas(
  ceph: Pick<CephCommands, "run">,
  snapshot: PlacementSnapshot,
  call: CallOptions,
): Promise<PlacementSnapshot> {
  if (snapshot.osds.every(({ up }) => up) || snapshot.pools.length === 0) return snapshot;
  const { pool_stats: stats } = await query(ceph, ["pg", "dump", "pools"], poolStats, call);
  const corrected = (pool: PoolFacts): PoolFacts => {
    const sum = stats.find(({ poolid }) => poolid === pool.id)?.stat_sum;
    // A new manager knows no sizes of a group that is not active.
    if (sum === undefined || pool.groups.some(({ state }) => !state.includes("active"))) return pool;
    return { ...pool, storedBytes: Math.min(pool.storedBytes, sum.num_bytes + sum.num_omap_bytes) };
  };
  return { ...snapshot, pools: snapshot.pools.map(corrected) };
}
