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
 * Chooses rises that fit together. Pools with fewer copies come first, and among those the smaller ones. `obstacle` says
 * why another pool was left out.
 */
export async function fittingRises(
  wanted: readonly Rise[],
  judge: (changes: readonly Change[]) => Promise<Verdict>,
): Promise<{ readonly rises: readonly Rise[]; readonly obstacle: string | undefined }> {
  let rises = wanted.toSorted((a, b) => a.pool.size - b.pool.size || a.pool.storedBytes - b.pool.storedBytes);
  let obstacle: string | undefined;
  while (rises.length > 0) {
    const { after, obstacles, losses } = await judge(riseChanges(rises));
    const short = rises
      .flatMap(({ pool }) => poolNamed(after, pool.name) ?? [])
      .filter(({ unmappable }) => unmappable > 0);
    const [found] = [...short.map(unmappableText), ...obstacles, ...losses];
    if (found === undefined) break;
    obstacle = found;
    rises =
      short.length > 0
        ? rises.filter(({ pool }) => !short.some(({ id }) => id === pool.id))
        : rises.slice(0, Math.floor(rises.length / 2));
  }
  return { rises, obstacle };
}
