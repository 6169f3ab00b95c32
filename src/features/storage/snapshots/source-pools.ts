import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { cephOf, describeImage, type ReachesSources, type Source } from "./sources.ts";

/** What this member last heard from Ceph. It saves a request to Ceph while no pool is full and no copy is missing. */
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

/** Ceph frees the data of removed snapshots only in placement groups that have all their copies. */
export function lacksCopies(groupState: string): boolean {
  return /undersized|degraded/.test(groupState);
}

/** The IDs of the pools in which Ceph cannot free all data of removed snapshots now. */
export async function poolsLackingCopies(
  { cephView }: Pick<KnowsPools, "cephView">,
  ceph: Pick<CephCommands, "placementGroups">,
  call: CallOptions,
): Promise<Set<number>> {
  if (!cephView.groupStates.some(lacksCopies)) return new Set();
  const groups = await ceph.placementGroups(call);
  return new Set(groups.flatMap(({ pool, state }) => (lacksCopies(state) ? pool : [])));
}

/** Whether Ceph frees the space of these sources' removed snapshots only after missing copies are back. */
export async function waitsForCopies(
  cluster: KnowsPools,
  ceph: Pick<CephCommands, "placementGroups">,
  sources: readonly Source[],
  signal: AbortSignal,
): Promise<boolean> {
  const lacking = await poolsLackingCopies(cluster, ceph, { signal });
  if (lacking.size === 0) return false;
  const poolsOf = dataPoolReader(cluster, signal);
  for (const source of sources) {
    if ((await poolsOf(source)).some(({ id }) => lacking.has(id))) return true;
  }
  return false;
}
