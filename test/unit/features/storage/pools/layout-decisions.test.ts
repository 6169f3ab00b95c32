import { expect, it } from "vitest";
import { twoHostTarget } from "#ceph/plan/two-hosts.ts";
import { type CrushState, readCrush } from "#control/crush/crush-facts.ts";
import { enterTwoHostDefaults } from "#control/crush/pool-layout.ts";
import { kinds } from "#control/decisions.ts";
import { layoutProposals } from "#features/storage/pools/layout-decisions.ts";
import { applyTarget, layoutContextOf } from "#features/storage/pools/pool-target.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import { gib, settled } from "#test/support/placement.ts";
import { PoolCluster } from "./pool-cluster.ts";

const enteredAt = "2030-01-01T00:00:00.000Z";
const entered = {
  kind: kinds.poolLayout,
  state: "done",
  body: { layout: "two-hosts", defaults: true, pools: [], unused: true },
  closedAt: enteredAt,
} as unknown as Entry;

async function proposed(
  cluster: PoolCluster,
  isSettled: boolean,
  secondsLater = 0,
  entries = [entered],
): Promise<Json[]> {
  const { member } = cluster;
  const deps = {
    ...layoutContextOf(member),
    entries: () => entries,
    explain: () => undefined,
    mayRise: () => true,
    placement: () => member.deps.cephNode.placement,
    timeOfDay: () => Date.parse(enteredAt) + secondsLater * 1000,
  };
  const state = (await readCrush(cluster.ceph, {})) as CrushState;
  return (await layoutProposals(state, isSettled, deps, {})).map(({ body }) => body);
}

function twoHosts(): Promise<PoolCluster> {
  const pools = [{ name: "data", rule: "microceph_auto_osd", storedGib: 2 }];
  return PoolCluster.of({ hosts: { n1: [10, 10], n2: [10, 10] }, pools });
}

it("changes only the defaults of a cluster in use, and only once its disks have settled", async () => {
  const cluster = await twoHosts();
  expect(await proposed(cluster, false)).toEqual([]);
  expect(await proposed(cluster, true)).toEqual([
    { layout: "two-hosts", defaults: true, pools: [], unused: false },
  ]);
  cluster.settings["crush.failure-domain"] = JSON.stringify({ level: "osd", downgrade: true });
  expect(await proposed(cluster, true), "the operator has chosen a failure domain").toEqual([]);
});

it.each([
  ["within 90 seconds", 89, 10, {}, ["data"]],
  ["after 90 seconds", 90, 10, {}, []],
  ["that is too small", 10, 1, {}, []],
  ["after the operator converted the pools", 10, 10, { "pools.layout": "converted" }, []],
])("a third host's disk %s", async (_when, seconds, diskGib, settings, pools) => {
  const cluster = await twoHosts();
  await enterTwoHostDefaults(cluster.ceph, {});
  await applyTarget(cluster.ceph, "data", twoHostTarget, {});
  cluster.snapshot = await settled(cluster.snapshot, [
    { kind: "add-osd", host: "n3", sizeBytes: diskGib * gib },
  ]);
  Object.assign(cluster.settings, settings);
  expect(await proposed(cluster, false, seconds)).toMatchObject([
    { layout: "three-replicas", defaults: true, pools },
  ]);
  const afterReturning = await proposed(cluster, false, seconds, [entered, entered]);
  expect(afterReturning, "a cluster that entered the layout again is not new").toMatchObject([{ pools: [] }]);
});
