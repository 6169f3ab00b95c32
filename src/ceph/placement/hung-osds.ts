import { countIntact, isDamaged } from "./damage.ts";
import type { GroupHistory } from "./group-history.ts";
import type { PlacementModel } from "./placement-model.ts";
import type { PlacementSnapshot } from "./snapshot.ts";

interface HungOsdQuestion {
  readonly osd: number;
  readonly hung: readonly number[];
  /** The only evidence for a group that the manager does not know. */
  readonly history: Pick<GroupHistory, "stillComplete">;
}

/**
 * Whether every placement group of a hung OSD is served once that OSD is down. `hung` lists all OSDs whose disks hang.
 * None of them counts as a replica, so two hosts that ask at the same time cannot each rely on the other's OSD.
 */
export async function isServedWithout(
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  { osd, hung, history }: HungOsdQuestion,
  signal?: AbortSignal,
): Promise<boolean> {
  const up = new Set<number | null>(snapshot.osds.flatMap(({ id, up }) => (up ? id : [])));
  const usable = (osds: readonly (number | null)[]): number[] =>
    osds.filter((id) => id !== null).filter((id) => id !== osd && up.has(id) && !hung.includes(id));
  const settled = await model.predict(snapshot, [], signal);
  return snapshot.pools.every(({ id: poolId, name, groups, minSize, dataShards }) => {
    const mapping = settled.pools.find((pool) => pool.name === name)?.mapping;
    return groups.every((group, index) => {
      const mapped = (mapping?.[index] ?? []).filter((id) => up.has(id));
      const isOnOsd = [...group.acting, ...mapped].includes(osd);
      if (!isOnOsd) return true;
      // A damaged copy counts towards `min_size`, but the data must be readable without it.
      if (isDamaged(group) && countIntact(group, usable(group.complete)) < dataShards) return false;
      if (usable(group.complete).length >= minSize) return true;
      // A hung primary no longer reports its group, so the report lacks an OSD that has come back since. That OSD catches
      // up as soon as the hung OSD is down, provided that the remaining OSDs have the data.
      const isOutdated = mapped.includes(osd) && mapped.length > group.up.filter((id) => id !== null).length;
      const complete =
        group.state === "unknown"
          ? history.stillComplete(snapshot, poolId, index).filter((id) => mapped.includes(id))
          : group.complete;
      const hasData = usable(complete).length >= dataShards;
      return isOutdated && hasData && usable(mapped).length >= minSize;
    });
  });
}
