import type { Change } from "#ceph/placement/changes.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";
import { judgeChange, type ProposedChange, predictor } from "#ceph/placement/gate.ts";
import { defaultClassIn, ruleChanges } from "#ceph/placement/managed-rules.ts";
import { poolNamed } from "#ceph/placement/obstacles.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import type { CrushStep } from "#ceph/plan/failure-domain.ts";
import { ruleAtLevel } from "#ceph/plan/rule-names.ts";
import type { Placement as HostPlace } from "#ceph/plan/topology.ts";

/** Changes of the CRUSH map that are made together. */
export interface CrushChange {
  readonly moves: readonly HostPlace[];
  /** The new failure domain (`to`), and the pools that switch to it. Null if no pool changes its CRUSH rule. */
  readonly domain: Pick<CrushStep, "to" | "pools"> | null;
  /**
   * Where the monitors and metadata servers run before and after the change. Set only if the change concerns them too.
   */
  readonly roles?: ProposedChange["roles"];
}

export interface MovedData {
  readonly copies: number;
  readonly bytes: number;
  readonly pools: readonly { readonly name: string; readonly copies: number; readonly bytes: number }[];
}

export interface CrushEstimate {
  readonly moved: MovedData;
  /** The reasons against the change, from the safety check `judgeChange`. */
  readonly obstacles: readonly string[];
  readonly losses: readonly string[];
}

/** Translates the change for the placement model. Pools that were deleted in the meantime are omitted. */
export function modelChanges({ pools, crush }: PlacementSnapshot, { moves, domain }: CrushChange): Change[] {
  const changes = moves.map(({ bucket, rack }): Change => ({ kind: "move-host", host: bucket, rack }));
  if (domain === null) return changes;
  const ruleMoves = pools.flatMap(({ name, rule: current }): Change[] => {
    const rule = domain.pools.includes(name) ? ruleAtLevel(current, domain.to) : null;
    return rule === null
      ? []
      : [...ruleChanges(rule, defaultClassIn(crush)), { kind: "set-pool", pool: name, rule }];
  });
  return [...changes, ...ruleMoves];
}

/**
 * Estimates how much data a change would move once the `leaving` OSDs are gone, and finds its obstacles. Changes
 * nothing.
 */
export async function estimateCrushChange(
  placement: Pick<Placement, "predict">,
  snapshot: PlacementSnapshot,
  change: CrushChange,
  leaving: readonly number[],
  signal?: AbortSignal,
): Promise<CrushEstimate & { readonly forecast: Forecast }> {
  const {
    before,
    after: forecast,
    obstacles,
    losses,
  } = await judgeChange(
    snapshot,
    {
      given: [{ kind: "remove-osds", osds: leaving }],
      changes: modelChanges(snapshot, change),
      roles: change.roles,
    },
    predictor(placement, snapshot, signal),
  );
  // Count only the pools whose placement groups this change maps to other OSDs. The forecast may show moving data in
  // other pools too, but this change is not the cause.
  const pools = forecast.pools
    .filter(
      ({ name, mapping }) => JSON.stringify(mapping) !== JSON.stringify(poolNamed(before, name)?.mapping),
    )
    .filter(({ movedCopies }) => movedCopies > 0)
    .map(({ name, movedCopies, movedBytes }) => ({ name, copies: movedCopies, bytes: movedBytes }));
  const sum = (key: "copies" | "bytes"): number => pools.reduce((total, pool) => total + pool[key], 0);
  return {
    moved: { copies: sum("copies"), bytes: sum("bytes"), pools },
    obstacles,
    losses,
    forecast,
  };
}
