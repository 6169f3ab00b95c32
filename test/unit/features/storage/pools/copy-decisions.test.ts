import { expect, it, vi } from "vitest";
import type { Change } from "#ceph/placement/changes.ts";
import {
  authorOfDefault,
  followingPools,
  recordCopies,
  setDefaultCopies,
} from "#control/crush/copy-records.ts";
import { type CrushState, readCrush } from "#control/crush/crush-facts.ts";
import { enterTwoHostDefaults } from "#control/crush/pool-layout.ts";
import { kinds } from "#control/decisions.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { crushOptions, crushPlanner } from "#features/storage/failure-domain/planner.ts";
import { copiesExecutor, copyProposals } from "#features/storage/pools/copy-decisions.ts";
import { withoutNewCopies } from "#features/storage/pools/copy-hold.ts";
import type { LayoutDeps } from "#features/storage/pools/layout-decisions.ts";
import { makePools } from "#features/storage/pools/new-pools.ts";
import { applyTarget, layoutContextOf } from "#features/storage/pools/pool-target.ts";
import { setReplicasJob } from "#features/storage/pools/replicas.ts";
import type { Entry } from "#state/journal/types.ts";
import { partial } from "#test/support/partial-member.ts";
import { gib, settled, type TestCluster } from "#test/support/placement.ts";
import { oldestFormat } from "#version/formats.ts";
import { PoolCluster, signal } from "./pool-cluster.ts";

const [byOsd, byHost] = ["microceph_auto_osd", "microceph_auto_host"];
const threeHosts = { n1: [10], n2: [10], n3: [10] };

/** A cluster in which the product has created the pool `data` with one copy. */
async function grown(hosts: TestCluster["hosts"], rule = byHost, storedGib = 2): Promise<PoolCluster> {
  const cluster = await PoolCluster.of({ hosts, pools: [{ name: "data", size: 1, rule, storedGib }] }, rule);
  await recordAll(cluster);
  return cluster;
}

async function recordAll({ ceph, snapshot }: PoolCluster): Promise<void> {
  for (const { id, size } of snapshot.pools) await recordCopies(ceph, id, size, {});
}

async function following({ ceph, snapshot: { pools } }: PoolCluster): Promise<string[]> {
  const ids = await followingPools(ceph, pools, {});
  return pools.filter(({ id }) => ids.includes(id)).map(({ name }) => name);
}

function depsOf({ member }: PoolCluster): LayoutDeps {
  return {
    ...layoutContextOf(member),
    entries: () => [],
    explain: () => undefined,
    placement: () => member.deps.cephNode.placement,
    timeOfDay: () => 0,
    mayRise: () => true,
  };
}

/** The decision that the leader would make now, as a function that executes it. */
async function decide(cluster: PoolCluster): Promise<(() => Promise<unknown>) | undefined> {
  const state = (await readCrush(cluster.ceph, {})) as CrushState;
  const [proposal] = (await copyProposals(cluster.ceph, state, depsOf(cluster), {})).proposals;
  return (
    proposal &&
    (() =>
      copiesExecutor(
        () => cluster.ceph,
        depsOf(cluster),
        () => 1000,
      )(proposal as unknown as Entry, signal))
  );
}

/** The layouts through which the pool `data` passes, if Ceph completes each copy. */
async function rise(cluster: PoolCluster): Promise<unknown[]> {
  const seen = [];
  for (let execute = await decide(cluster); execute !== undefined; execute = await decide(cluster)) {
    await execute();
    seen.push(cluster.layouts().data);
    cluster.snapshot = await settled(cluster.snapshot);
  }
  return seen;
}

it.each<[string, TestCluster["hosts"], string, number, string[]]>([
  ["three hosts", threeHosts, byHost, 2, ["2/1", "3/2"]],
  ["two disks", { n1: [10, 10] }, byOsd, 2, ["2/1"]],
  ["a host that a third copy would fill", { n1: [100], n2: [100], n3: [10] }, byHost, 9, ["2/1"]],
  ["no space for a second copy", { n1: [10], n2: [10] }, byOsd, 9, []],
  ["three hosts, over which the pool is not spread yet", threeHosts, byOsd, 2, []],
])("adds the copies that fit, one at a time, with %s", async (_case, hosts, rule, storedGib, sizes) => {
  expect(await rise(await grown(hosts, rule, storedGib))).toEqual(sizes.map((size) => `${rule} ${size}`));
});

it("reaches two copies on each of two hosts with a witness", async () => {
  const cluster = await grown({ n1: [10, 10], n2: [10, 10] }, byOsd);
  await enterTwoHostDefaults(cluster.ceph, {});
  expect(await rise(cluster)).toEqual([`${byOsd} 2/1`, `${byOsd} 3/2`, "microceph_two_hosts 4/2"]);
});

it("gives a small pool its copies although a large one does not fit", async () => {
  const pools = [9, 0.01].map((storedGib, index) => ({ name: `p${index}`, size: 1, rule: byOsd, storedGib }));
  const cluster = await PoolCluster.of({ hosts: { n1: [10, 10] }, pools });
  await recordAll(cluster);
  await rise(cluster);
  expect(cluster.layouts()).toMatchObject({ p0: `${byOsd} 1/1`, p1: `${byOsd} 2/1` });
});

it("adds no copy before the previous one is complete", async () => {
  const cluster = await grown(threeHosts);
  await (await decide(cluster))?.();
  expect([cluster.layouts().data, await decide(cluster)]).toEqual([`${byHost} 2/1`, undefined]);
});

it.each<[string, (cluster: PoolCluster) => Promise<unknown>]>([
  ["the owner sets the present number", (one) => one.runJob(setReplicasJob, { pools: ["data"], size: 1 })],
  ["the owner sets another number in Ceph", (one) => one.ceph.setPool("data", "size", "3")],
  ["a disk fails", (one) => change(one, { kind: "stop-osds", osds: [3] })],
])("drops a decided copy if %s", async (_case, event) => {
  const cluster = await grown(threeHosts);
  const execute = await decide(cluster);
  await event(cluster);
  const before = cluster.layouts();
  expect(await execute?.()).toMatchObject({ state: "abandoned" });
  expect([await rise(cluster), cluster.layouts()]).toEqual([[], before]);
});

async function change(cluster: PoolCluster, event: Change): Promise<void> {
  cluster.snapshot = await settled(cluster.snapshot, [event]);
}

it("completes a copy after a crash at any step, and goes on afterwards", async () => {
  for (let step = 1, wasKilled = true; wasKilled; step += 1) {
    const cluster = await grown(threeHosts);
    const execute = await decide(cluster);
    cluster.killAt = cluster.changes + step;
    await execute?.().catch(execute);
    wasKilled = cluster.changes >= cluster.killAt;
    cluster.killAt = Number.POSITIVE_INFINITY;
    expect([cluster.layouts().data, await following(cluster)]).toEqual([`${byHost} 2/1`, ["data"]]);
  }
});

it("pins nothing when the page adds a copy", async () => {
  const cluster = await grown({ n1: [10, 10] }, byOsd);
  await setDefaultCopies(cluster.ceph, { size: 1 }, "cluster", {});
  await cluster.runJob(setReplicasJob, { pools: ["*"], size: 2, only_raise: true });
  await change(cluster, { kind: "add-osd", host: "n1", sizeBytes: 10 * gib });
  expect(await rise(cluster)).toEqual([`${byOsd} 3/2`]);
  expect(await authorOfDefault(cluster.ceph, 2, [], {})).toBe("cluster");
});

it("records a new pool only if neither its size nor the default is the owner's", async () => {
  const cluster = await PoolCluster.of({ hosts: threeHosts, pools: [] });
  const create = (name: string, size?: number) =>
    makePools(cluster.member, [name], { size, application: "rbd" }, {});
  await setDefaultCopies(cluster.ceph, { size: 1 }, "cluster", {});
  await create("ours");
  await create("sized", 1);
  await cluster.ceph.configSet("global", "osd_pool_default_size", "2");
  await create("configured");
  await cluster.runJob(setReplicasJob, { pools: [""], size: 1 });
  await create("pinned");
  expect(await following(cluster)).toEqual(["ours"]);
  const profile = {
    kind: kinds.poolProfile,
    state: "done",
    body: { size: 1, minSize: 1 },
  } as unknown as Entry;
  expect(await authorOfDefault(cluster.ceph, 1, [profile], {})).toBe("owner");
  cluster.keys.clear();
  expect(await authorOfDefault(cluster.ceph, 1, [profile], {})).toBe("unrecorded");
});

it("skips a pool that does not fit, and raises the pools after it", async () => {
  const pools = [
    { name: "large", size: 1, rule: byOsd, storedGib: 14 },
    { name: "small", size: 2, rule: byOsd, storedGib: 0.01 },
  ];
  const cluster = await PoolCluster.of({ hosts: { n1: [10, 10, 10] }, pools });
  await recordAll(cluster);
  await rise(cluster);
  expect(cluster.layouts()).toMatchObject({ large: `${byOsd} 1/1`, small: `${byOsd} 3/2` });
});

it("does not take a third host that is down and out for a missing one", async () => {
  const cluster = await grown(threeHosts, byOsd);
  await change(cluster, { kind: "out-osds", osds: [3] });
  await change(cluster, { kind: "stop-osds", osds: [3] });
  expect(await rise(cluster)).toEqual([]);
});

it("adds no copy during a replacement, also after its daemon has stopped", async () => {
  const cluster = await grown({ n1: [10, 10] }, byOsd);
  expect(await withoutNewCopies(cluster.member, 1, AbortSignal.abort(), () => rise(cluster))).toEqual([]);
  expect(await rise(cluster)).toEqual([]);
  await withoutNewCopies(cluster.member, 1, signal, async () => undefined);
  expect(await rise(cluster)).toEqual([`${byOsd} 2/1`]);
});

it("never lowers a pool that somebody has raised further", async () => {
  const cluster = await grown(threeHosts);
  await cluster.ceph.setPool("data", "size", "3");
  await applyTarget(cluster.ceph, "data", { rule: byHost, size: 2, minSize: 1 }, {}, true);
  expect(cluster.layouts().data).toBe(`${byHost} 3/2`);
});

it("lets set-rf wait for a copy that the leader is adding", async () => {
  const cluster = await grown(threeHosts);
  cluster.entries.push({ kind: kinds.poolCopies, state: "open" } as Entry);
  const checks = vi.spyOn(cluster.entries, "some");
  const job = cluster.runJob(setReplicasJob, { pools: ["data"], size: 2 });
  await vi.waitFor(() => expect(checks.mock.calls.length).toBeGreaterThan(1), { timeout: 20_000 });
  expect(cluster.layouts().data).toBe(`${byHost} 1/1`);
  cluster.entries.length = 0;
  await job;
  expect([cluster.layouts().data, await following(cluster)]).toEqual([`${byHost} 2/1`, []]);
});

it("records nothing in the previous format", async () => {
  const cluster = await grown({ n1: [10, 10] }, byOsd);
  Object.assign(cluster, { format: oldestFormat }).keys.clear();
  cluster.config.set("global osd_pool_default_size", "1");
  await cluster.runJob(setReplicasJob, { pools: ["*"], size: 2, only_raise: true });
  await makePools(cluster.member, ["new"], { size: undefined, application: "rbd" }, {});
  expect([...cluster.keys]).toEqual([]);
});

it("checks ever more rarely while a copy stays incomplete", async () => {
  const cluster = await grown(threeHosts);
  await (await decide(cluster))?.();
  await setDefaultCopies(cluster.ceph, { size: 3 }, "cluster", {});
  let [now, pauseMs] = [0, 0];
  const deps = partial<PlannerDeps>({
    ...depsOf(cluster),
    members: () => [{}, {}, {}],
    ceph: () => cluster.ceph,
    cephChanges: () => 0,
    zones: () => ({ members: new Map(), former: new Set<string>() }),
    now: () => now,
    later: (ms) => {
      pauseMs = ms;
    },
  });
  const plan = crushPlanner(crushOptions, deps, depsOf(cluster));
  const pauses = [];
  for (let round = 0; round < 6; round += 1, now += pauseMs) {
    expect(await plan(signal, 1)).toEqual([]);
    pauses.push(pauseMs / 1000);
  }
  expect(pauses.slice(2)).toEqual([15, 30, 60, 60]);
});
