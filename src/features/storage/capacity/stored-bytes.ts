// Ceph computes a pool's stored bytes from the last reports of all OSDs, including those that are down, but divides by
// the replicas that are still available. The loss of one of three disks would thus seem to add half as much data again.
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import type { PlacementSnapshot, PoolFacts } from "#ceph/placement/snapshot.ts";

const osdReports = z.object({
  pool_statfs: z.array(z.object({ poolid: z.int(), osd: z.int(), data_stored: z.number() })).default([]),
});

/** Removes the share of the down OSDs from each pool's stored bytes. It asks Ceph only while an OSD is down. */
export async function withoutDownReplicas(
  ceph: Pick<CephCommands, "run">,
  snapshot: PlacementSnapshot,
  call: CallOptions,
): Promise<PlacementSnapshot> {
  const down = new Set(snapshot.osds.flatMap(({ id, up }) => (up ? [] : id)));
  if (down.size === 0 || snapshot.pools.length === 0) return snapshot;
  const { pool_statfs: reports } = await query(ceph, ["pg", "dump", "osds"], osdReports, call);
  const corrected = (pool: PoolFacts): PoolFacts => {
    // Ceph still counts the replicas of a group that has not reported the failure.
    const hasNoticed = pool.groups.every(
      ({ acting }) => acting.length > 0 && !acting.some((osd) => osd !== null && down.has(osd)),
    );
    const own = reports.filter(({ poolid }) => poolid === pool.id);
    const sum = (some: typeof own): number => some.reduce((total, one) => total + one.data_stored, 0);
    if (!hasNoticed || sum(own) === 0) return pool;
    const fraction = sum(own.filter(({ osd }) => !down.has(osd))) / sum(own);
    return { ...pool, storedBytes: Math.round(pool.storedBytes * fraction) };
  };
  return { ...snapshot, pools: snapshot.pools.map(corrected) };
}
