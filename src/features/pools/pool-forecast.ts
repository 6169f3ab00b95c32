import type { CallOptions } from "../../ceph/command/commands.ts";
import type { Change } from "../../ceph/placement/changes.ts";
import type { Forecast } from "../../ceph/placement/forecast.ts";
import { obstaclesOf, summarize } from "../../ceph/placement/obstacles.ts";
import type { Placement } from "../../ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "../../ceph/placement/snapshot.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";

export interface PoolsForecast {
  readonly before: Forecast;
  readonly after: Forecast;
  /** Why the change must not be made; empty if nothing speaks against it. */
  readonly obstacles: readonly string[];
}

export async function forecastChanges(
  placement: Placement,
  snapshot: PlacementSnapshot,
  changes: readonly Change[],
  { signal }: CallOptions,
): Promise<PoolsForecast> {
  const before = await placement.predict(snapshot, [], signal);
  const after = await placement.predict(snapshot, changes, signal);
  return { before, after, obstacles: obstaclesOf(before, after) };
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

/** Throws OSD_NEEDED if there are obstacles. */
export function refuseObstacles(obstacles: readonly string[]): void {
  if (obstacles.length > 0) throw new MicrocephError("OSD_NEEDED", summarize(obstacles));
}
