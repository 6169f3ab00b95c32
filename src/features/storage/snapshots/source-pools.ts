import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import { delayedPercent, isUnclean } from "#features/storage/capacity/snapshot-space.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import type { SpaceDelay } from "./contract.ts";
import { cephOf, describeImage, type ReachesSources, type Source } from "./sources.ts";

/** What this member last heard from Ceph. It saves a request to Ceph while no pool is full and all groups are clean. */
export interface KnowsPools extends ReachesSources {
  readonly cephView: {
    readonly maps: { readonly pools: readonly Pool[] };
    readonly groupStates: readonly string[];
  };
}

/** The pools that store the data of a source, and thereby the data of its snapshots. */
export function dataPoolsOf(cluster: KnowsPools, source: Source, signal: AbortSignal): Promise<Pool[]> {
  return dataPoolReader(cluster, signal)(source);
}

/** `dataPoolsOf` for many sources. The file systems are read only once. */
export function dataPoolReader(
  cluster: KnowsPools,
  signal: AbortSignal,
): (source: Source) => Promise<Pool[]> {
  const node = cluster.deps.cephNode;
  const { pools } = cluster.cephView.maps;
  let fileSystems: ReturnType<typeof fileSystemsOf> | undefined;
  return async (source) => {
    if (source.kind === "image") {
      const { dataPool } = await describeImage(node, source, signal);
      return pools.filter(({ name }) => name === dataPool);
    }
    fileSystems ??= fileSystemsOf(cephOf(node), { signal });
    const data = (await fileSystems).find(({ name }) => name === source.fs)?.data ?? [];
    return pools.filter(({ id }) => data.includes(id));
  };
}

/** The manager stores a file system's schedules in its metadata pool, and cannot even read them while that pool is full. */
export async function areSchedulesBlocked(
  cluster: KnowsPools,
  fs: string,
  signal: AbortSignal,
): Promise<boolean> {
  const full = fullPools(cluster);
  if (full.length === 0) return false;
  const all = await fileSystemsOf(cephOf(cluster.deps.cephNode), { signal });
  return all.some(({ name, metadata }) => name === fs && full.some(({ id }) => id === metadata));
}

export function fullPools({ cephView }: Pick<KnowsPools, "cephView">): Pool[] {
  return cephView.maps.pools.filter(({ isFull }) => isFull);
}

export function lacksCopies(groupState: string): boolean {
  return /undersized|degraded/.test(groupState);
}

export async function poolsLackingCopies(
  { cephView }: Pick<KnowsPools, "cephView">,
  ceph: Pick<CephCommands, "placementGroups">,
  call: CallOptions,
): Promise<Set<number>> {
  if (!cephView.groupStates.some(lacksCopies)) return new Set();
  const groups = await ceph.placementGroups(call);
  return new Set(groups.flatMap(({ pool, state }) => (lacksCopies(state) ? pool : [])));
}

/** The placement groups of the sources' data pools, as Ceph reports them now. */
export async function groupsOf(
  cluster: KnowsPools,
  ceph: Pick<CephCommands, "placementGroups">,
  sources: readonly Source[],
  signal: AbortSignal,
): Promise<{ readonly state: string }[]> {
  const poolsOf = dataPoolReader(cluster, signal);
  const pools = new Set<number>();
  for (const source of sources) for (const { id } of await poolsOf(source)) pools.add(id);
  return (await ceph.placementGroups({ signal })).filter(({ pool }) => pools.has(pool));
}

/** Whether Ceph frees the space of these sources' removed snapshots only later. */
export async function spaceDelayOf(
  cluster: KnowsPools,
  ceph: Pick<CephCommands, "placementGroups">,
  sources: readonly Source[],
  signal: AbortSignal,
): Promise<SpaceDelay> {
  const isAnyUnclean = cluster.cephView.groupStates.some(isUnclean);
  const groups = isAnyUnclean ? await groupsOf(cluster, ceph, sources, signal) : [];
  if (groups.some(({ state }) => lacksCopies(state))) return { waits_for_copies: true };
  const percent = delayedPercent(groups);
  return percent === 0 ? {} : { moving_percent: percent };
}
