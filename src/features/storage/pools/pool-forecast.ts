import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { Change } from "#ceph/placement/changes.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";
import { judgeChange, predictor, type Verdict } from "#ceph/placement/gate.ts";
import { summarize } from "#ceph/placement/obstacles.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { pgCapacity } from "#ceph/plan/placement-groups.ts";
import { poolDefault } from "#control/crush/crush-facts.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { tooFewGroupsText } from "#node/pg-limit.ts";

export function forecastChanges(
  placement: Placement,
  snapshot: PlacementSnapshot,
  changes: readonly Change[],
  { signal }: CallOptions,
): Promise<Verdict> {
  return judgeChange(snapshot, { changes }, predictor(placement, snapshot, signal));
}

/** Pools can be created and resized before a manager is active. Only the placement can be checked then, not the space. */
export async function readWithAnyUsage(
  placement: Placement,
  call: CallOptions,
): Promise<{ readonly snapshot: PlacementSnapshot; readonly hasUsage: boolean }> {
  try {
    return { snapshot: await placement.read(call), hasUsage: true };
  } catch (error) {
    if (!isMicrocephError(error, "NOT_READY")) throw error;
    return { snapshot: await placement.read({ ...call, withoutUsage: true }), hasUsage: false };
  }
}

/** Ceph refuses to raise a pool's size beyond `mon_max_pg_per_osd`. Returns that obstacle, if there is one. */
export async function groupLimitObstacles(
  ceph: CephCommands,
  { before, after }: Verdict,
  call: CallOptions,
): Promise<string[]> {
  const replicas = ({ pools }: Forecast): number =>
    pools.reduce((sum, { mapping, size }) => sum + mapping.length * size, 0);
  const needed = replicas(after) - replicas(before);
  if (needed <= 0) return [];
  const osds = (await ceph.osdTree(call)).osds.filter(({ reweight }) => reweight > 0).length;
  const pools = before.pools.map(({ mapping, size }) => ({ pgNumSoon: mapping.length, size }));
  const room = pgCapacity({ pools, osds, perOsd: await poolDefault(ceph, "mon_max_pg_per_osd", call) });
  return needed > room ? [tooFewGroupsText(osds, room, needed)] : [];
}

/** Throws OSD_NEEDED if there are obstacles. `pool` is a pool whose replicas cannot be placed. */
export function refuseObstacles(obstacles: readonly string[], pool?: string): void {
  if (obstacles.length === 0) return;
  throw new MicrocephError("OSD_NEEDED", summarize(obstacles), pool === undefined ? {} : { data: { pool } });
}
