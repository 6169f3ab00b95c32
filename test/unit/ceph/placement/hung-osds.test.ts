import { expect, it } from "vitest";
import { GroupHistory } from "#ceph/placement/group-history.ts";
import { isServedWithout } from "#ceph/placement/hung-osds.ts";
import type { GroupFacts, PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { model, snapshotOf, type TestPool } from "#test/support/placement.ts";

const hosts = { n1: [10, 10], n2: [10], n3: [10] };
const withPool = (pool: Omit<TestPool, "name">): Promise<PlacementSnapshot> =>
  snapshotOf({ hosts, pools: [{ name: "data", ...pool }] });
const clean = await withPool({});

function withGroups(change: (group: GroupFacts) => Partial<GroupFacts>): PlacementSnapshot {
  const pools = clean.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.map((group) => ({ ...group, ...change(group) })),
  }));
  return { ...clean, pools };
}

const inconsistent = "active+clean+inconsistent";
const without4 = <Id>(osds: readonly Id[]): Id[] => osds.filter((osd) => osd !== 4);
const reportedWithout4 = withGroups(({ up, complete }) => ({
  up: without4(up),
  acting: without4(up),
  complete: without4(complete),
}));
const down4 = { ...reportedWithout4, osds: clean.osds.map((osd) => ({ ...osd, up: osd.id !== 4 })) };

it.each<[string, PlacementSnapshot, [number, ...number[]], boolean]>([
  ["three replicas", clean, [3], true],
  ["all disks of its host hang", clean, [1, 2], true],
  ["a disk of another host hangs", clean, [3, 4], false],
  ["another host's OSD is down", down4, [3], false],
  ["another OSD is back, which the hung primary does not report", reportedWithout4, [3], true],
  ["another OSD is recovering", withGroups(({ complete }) => ({ complete: without4(complete) })), [3], false],
  [
    "only the hung OSD has all objects",
    withGroups(({ up }) => ({ up: without4(up), acting: without4(up), complete: [3] })),
    [3],
    false,
  ],
  [
    "both other copies are damaged",
    withGroups(() => ({ state: inconsistent, damaged: [1, 2, 4] })),
    [3],
    false,
  ],
  ["one other copy is intact", withGroups(() => ({ state: inconsistent, damaged: [4] })), [3], true],
  ["a single replica", await withPool({ size: 1, minSize: 1 }), [3], false],
  ["an erasure code that needs every shard", await withPool({ dataShards: 2, minSize: 3 }), [3], false],
])("judges a hung OSD: %s", async (_, snapshot, hung, expected) => {
  expect(await isServedWithout(model, snapshot, { osd: hung[0], hung, history: new GroupHistory() })).toBe(
    expected,
  );
});

const unknown = withGroups(() => ({ state: "unknown", up: [], acting: [], complete: [] }));
const beforeSplit = {
  ...clean,
  pools: clean.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.slice(0, 1).map((group) => ({ ...group, complete: [3, 4] })),
  })),
};

it.each<[string, PlacementSnapshot[], number[], boolean]>([
  ["they were never reported", [], [], false],
  ["they were clean", [clean, unknown], [], true],
  ["only the hung OSD had all objects", [clean, withGroups(() => ({ complete: [3] }))], [], false],
  ["one other host has restarted since", [clean], [4], true],
  ["both other hosts have restarted since", [clean], [1, 2, 4], false],
  ["they were split from a known group", [beforeSplit], [], true],
  ["their pool is new", [{ ...clean, pools: [] }], [], true],
])("judges a hung OSD whose groups are unknown: %s", async (_, earlier, restarted, expected) => {
  const osds = clean.osds.map((osd) => ({
    ...osd,
    upFrom: clean.epoch + Number(restarted.includes(osd.id)),
  }));
  const snapshot = { ...unknown, epoch: clean.epoch + 1, osds };
  const history = new GroupHistory();
  for (const one of [...earlier, snapshot]) history.record(one);
  expect(await isServedWithout(model, snapshot, { osd: 3, hung: [3], history })).toBe(expected);
});

it("judges the groups that a hung primary is splitting by the report of their parent", async () => {
  const osds = clean.osds.map((osd) => ({ ...osd, upFrom: clean.epoch + 1 }));
  const pools = beforeSplit.pools.map((pool, at) => ({
    ...pool,
    groups: [...pool.groups, ...(unknown.pools[at]?.groups.slice(1) ?? [])].map((group, index) =>
      index === 0 ? { ...group, complete: [1, 2, 3, 4] } : group,
    ),
  }));
  const snapshot = { ...clean, epoch: clean.epoch + 2, osds, pools };
  const history = new GroupHistory();
  // All OSDs have started since the previous snapshot, as in a new cluster.
  for (const one of [{ ...clean, pools: [] }, snapshot]) history.record(one);
  expect(await isServedWithout(model, snapshot, { osd: 3, hung: [3], history })).toBe(true);
});
