// Clusters for tests of the placement model. Their groups are placed by the real `crushtool`.
import { tmpdir } from "node:os";
import type { Change } from "#ceph/placement/changes.ts";
import { applyChanges } from "#ceph/placement/changes.ts";
import { replicatedSteps } from "#ceph/placement/crush-tree.ts";
import { type Placement, PlacementModel } from "#ceph/placement/placement-model.ts";
import type { GroupFacts, PlacementSnapshot, PoolFacts, Rule } from "#ceph/placement/snapshot.ts";
import { ourRules } from "#ceph/plan/failure-domain.ts";
import { runProgram } from "#process/run-program.ts";

export const gib = 2 ** 30;
export const model = new PlacementModel({ run: runProgram, directory: tmpdir() });

export interface TestPool {
  readonly name: string;
  /** Default: 3. */
  readonly size?: number;
  readonly minSize?: number;
  /** Makes the pool erasure-coded. */
  readonly dataShards?: number;
  /** One of our rules, `ssd`, `erasure_host` or `erasure_osd`. Default: over hosts. */
  readonly rule?: string;
  /** Default: 32. */
  readonly groups?: number;
  readonly storedGib?: number;
}

export interface TestCluster {
  /** The disks of each host, in GiB, such as `10` or `"10 ssd"`. OSD IDs count from 1 in this order. */
  readonly hosts: Readonly<Record<string, readonly (number | `${number} ${string}`)[]>>;
  /** The rack of each host. */
  readonly racks?: Readonly<Record<string, string>>;
  readonly pools: readonly TestPool[];
}

function erasureSteps(type: string): Rule["steps"] {
  return [
    { op: "set_chooseleaf_tries", num: 5 },
    { op: "set_choose_tries", num: 100 },
    { op: "take", bucket: "default", deviceClass: null },
    { op: type === "osd" ? "choose_indep" : "chooseleaf_indep", num: 0, type },
    { op: "emit" },
  ];
}

const empty: PlacementSnapshot = {
  epoch: 1,
  flags: [],
  ratios: { nearfull: 0.85, backfillfull: 0.9, full: 0.95 },
  osds: [],
  pools: [],
  crush: {
    tunables: {
      choose_local_tries: 0,
      choose_local_fallback_tries: 0,
      choose_total_tries: 50,
      chooseleaf_descend_once: 1,
      chooseleaf_vary_r: 1,
      chooseleaf_stable: 1,
      straw_calc_version: 1,
      allowed_bucket_algs: 54,
    },
    types: [
      { id: 0, name: "osd" },
      { id: 1, name: "host" },
      { id: 3, name: "rack" },
      { id: 11, name: "root" },
    ],
    devices: [],
    buckets: [{ id: -1, name: "default", type: "root", algorithm: "straw2", classIds: {}, items: [] }],
    rules: [
      { id: 0, name: ourRules.osd, type: "replicated", steps: replicatedSteps("osd") },
      { id: 1, name: ourRules.host, type: "replicated", steps: replicatedSteps("host") },
      { id: 2, name: ourRules.rack, type: "replicated", steps: replicatedSteps("rack") },
      { id: 3, name: "ssd", type: "replicated", steps: replicatedSteps("host", "ssd") },
      { id: 4, name: "erasure_host", type: "erasure", steps: erasureSteps("host") },
      { id: 5, name: "erasure_osd", type: "erasure", steps: erasureSteps("osd") },
    ],
  },
};

/** A map with Ceph's default tunables and an empty root. */
export const emptyCrushMap = empty.crush;

/** A clean cluster whose data is spread evenly over the groups of each pool. */
export async function snapshotOf({ hosts, racks = {}, pools }: TestCluster): Promise<PlacementSnapshot> {
  const disks = Object.entries(hosts).flatMap(([host, sizes]) =>
    sizes.map((disk): Change => {
      const [size, deviceClass = "hdd"] = String(disk).split(" ");
      return { kind: "add-osd", host, sizeBytes: Number(size) * gib, deviceClass };
    }),
  );
  const moves = Object.entries(racks).map(([host, rack]): Change => ({ kind: "move-host", host, rack }));
  const creations = pools.map(
    ({ name, size = 3, groups = 32, rule, storedGib: _, ...limits }): Change => ({
      ...limits,
      kind: "add-pool",
      pool: name,
      size,
      groups,
      rule: rule ?? (limits.dataShards === undefined ? ourRules.host : "erasure_host"),
    }),
  );
  const created = applyChanges(empty, [...disks, ...moves, ...creations]);
  return settled({
    ...created,
    pools: created.pools.map((pool, index) => {
      const storedBytes = (pools[index]?.storedGib ?? 0) * gib;
      const copyBytes = storedBytes / pool.groups.length / pool.dataShards;
      return { ...pool, storedBytes, groups: pool.groups.map((group) => ({ ...group, copyBytes })) };
    }),
  });
}

/** The snapshot after the changes, once all data has moved. */
export async function settled(
  snapshot: PlacementSnapshot,
  changes: readonly Change[] = [],
): Promise<PlacementSnapshot> {
  const changed = applyChanges(snapshot, changes);
  const forecast = await model.predict(changed, []);
  const isUp = (osd: number | null): osd is number => changed.osds.some(({ id, up }) => id === osd && up);
  return {
    ...changed,
    osds: changed.osds.map((osd, index) => {
      const usedBytes = osd.up ? (forecast.osds[index]?.usedBytes ?? 0) : 0;
      return { ...osd, usedBytes, dataBytes: usedBytes, sizeBytes: osd.up ? osd.sizeBytes : 0 };
    }),
    pools: changed.pools.map((pool, poolIndex) => ({
      ...pool,
      groups: pool.groups.map((group, index) => {
        const mapped = forecast.pools[poolIndex]?.mapping[index] ?? [];
        const complete = mapped.filter(isUp);
        const acting = pool.erasure ? mapped.map((osd) => (isUp(osd) ? osd : null)) : complete;
        const state = complete.length < pool.size ? "active+undersized+degraded" : "active+clean";
        return { ...group, state, acting, up: acting, complete };
      }),
    })),
  };
}

/** The real model on a snapshot that the test provides. */
export function placementOf(snapshot: () => PlacementSnapshot | Promise<PlacementSnapshot>): Placement {
  return { read: async () => snapshot(), predict: (...args) => model.predict(...args) };
}

/** Six OSDs, and the pool `data` with the single group 1.0. By default the group is clean, on osd.1 to osd.3. */
export function oneGroup(
  group: Partial<GroupFacts> = {},
  { down = [], ...pool }: Partial<PoolFacts> & { readonly down?: readonly number[] } = {},
): PlacementSnapshot {
  const { acting = [1, 2, 3].filter((id) => !down.includes(id)) } = group;
  const state = acting.length < (pool.size ?? 3) ? "active+undersized+degraded" : "active+clean";
  const complete = acting.filter((id) => id !== null);
  const usage = { reweight: 1, sizeBytes: gib, usedBytes: 0, dataBytes: 0 };
  return {
    ...empty,
    osds: [1, 2, 3, 4, 5, 6].map((id) => ({ id, up: !down.includes(id), ...usage })),
    pools: [
      {
        id: 1,
        name: "data",
        size: 3,
        minSize: 2,
        erasure: false,
        dataShards: 1,
        rule: ourRules.osd,
        placements: 1,
        applications: ["rbd"],
        storedBytes: 0,
        quotaBytes: 0,
        groups: [{ state, acting, up: acting, complete, copyBytes: 0, ...group }],
        ...pool,
      },
    ],
  };
}
