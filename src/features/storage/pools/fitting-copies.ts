import type { Change } from "#ceph/placement/changes.ts";
import type { Verdict } from "#ceph/placement/gate.ts";
import { poolNamed, unmappableText } from "#ceph/placement/obstacles.ts";
import type { PoolFacts } from "#ceph/placement/snapshot.ts";
import type { PoolTarget } from "#ceph/plan/two-hosts.ts";
import { targetChanges } from "./pool-target.ts";

/** A pool, and its layout with one more copy. */
export interface Rise {
  readonly pool: PoolFacts;
  readonly target: PoolTarget;
}

export function riseChanges(rises: readonly Rise[]): Change[] {
  return rises.flatMap(({ pool, target }) => targetChanges(pool.name, target));
}

/**
 * Chooses rises that fit together. Pools with fewer copies come first, and among those the smaller ones. A list that does
 * not fit is halved, so the usual case needs one prediction.
 */
export async function fittingRises(
  wanted: readonly Rise[],
  judge: (changes: readonly Change[]) => Promise<Verdict>,
): Promise<{
  readonly rises: readonly Rise[];
  readonly unfit: readonly { pool: string; obstacle: string }[];
}> {
  const rises: Rise[] = [];
  const unfit: { pool: string; obstacle: string }[] = [];
  const attempt = async (some: readonly Rise[]): Promise<void> => {
    const [first, second] = some;
    if (first === undefined) return;
    const { after, obstacles, losses } = await judge(riseChanges([...rises, ...some]));
    const short = some
      .flatMap(({ pool }) => poolNamed(after, pool.name) ?? [])
      .filter(({ unmappable }) => unmappable > 0);
    const [obstacle] = [...short.map(unmappableText), ...obstacles, ...losses];
    if (obstacle === undefined) rises.push(...some);
    else if (second === undefined) unfit.push({ pool: first.pool.name, obstacle });
    else {
      await attempt(some.slice(0, some.length >> 1));
      await attempt(some.slice(some.length >> 1));
    }
  };
  await attempt(
    wanted.toSorted((a, b) => a.pool.size - b.pool.size || a.pool.storedBytes - b.pool.storedBytes),
  );
  return { rises, unfit };
}
