import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { Change } from "#ceph/placement/changes.ts";
import { replicatedSteps } from "#ceph/placement/crush-tree.ts";
import { evaluateNow } from "#ceph/placement/evaluate.ts";
import { hashShare, stableMod } from "#ceph/placement/group-hash.ts";
import { ruleChanges } from "#ceph/placement/managed-rules.ts";
import { obstaclesOf } from "#ceph/placement/obstacles.ts";
import { PlacementModel } from "#ceph/placement/placement-model.ts";
import type { GroupFacts, PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { runProgram } from "#process/run-program.ts";
import { gib, model, snapshotOf } from "#test/support/placement.ts";

const threeByTwo = { n1: [10, 10], n2: [10, 10], n3: [10, 10] };
const remove = (...osds: number[]): Change => ({ kind: "remove-osds", osds });

async function obstacles(snapshot: PlacementSnapshot, ...changes: Change[]): Promise<string[]> {
  return obstaclesOf(await model.predict(snapshot, []), await model.predict(snapshot, changes));
}

function withGroups(
  snapshot: PlacementSnapshot,
  edit: (group: GroupFacts) => Partial<GroupFacts>,
): PlacementSnapshot {
  const pools = snapshot.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.map((group) => ({ ...group, ...edit(group) })),
  }));
  return { ...snapshot, pools };
}

describe("predictions", () => {
  it("moves nothing without a change", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "data", storedGib: 8 }] });
    const forecast = await model.predict(snapshot, []);
    expect(forecast.movedBytes).toBe(0);
    expect(forecast.pools[0]).toMatchObject({ unmappable: 0, degraded: 0, tolerates: { osds: 1, hosts: 1 } });
  });

  it("gives the data of a removed OSD to the same host when there are three hosts", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "data", storedGib: 10.4 }] });
    expect(await obstacles(snapshot, remove(1))).toEqual([
      expect.stringMatching(
        /^osd\.2 on n1 would be 104 % full, which is 1\.90? GiB above the nearfull limit of 85 %$/,
      ),
    ]);
  });

  it("limits the writable space by the smallest host", async () => {
    const pools = [
      { name: "data", storedGib: 2 },
      { name: "coded", dataShards: 2 },
    ];
    const snapshot = await snapshotOf({ hosts: { n1: [100], n2: [100], n3: [10] }, pools });
    const [data, coded] = (await model.predict(snapshot, [])).pools;
    // osd.3 holds one replica of everything, and 9.5 - 2 GiB are left on it. A shard is half as large as a replica.
    expect(data).toMatchObject({ writableBytes: 7.5 * gib, limitedBy: { id: 3 }, unmappable: 0 });
    expect((coded?.writableBytes ?? 0) / gib).toBeGreaterThanOrEqual(15);
  });

  it.each([
    [
      { n1: [10, 10], n2: [10, 10], n3: [10, 10], n4: [10] },
      { name: "coded", size: 4, dataShards: 2 },
      7,
      "pool coded keeps 4 shards (2+2) across hosts, but only 3 hosts would have OSDs",
    ],
    [
      threeByTwo,
      { name: "coded", size: 6, dataShards: 4, rule: "erasure_osd" },
      1,
      "pool coded keeps 6 shards (4+2) and would need at least 6 OSDs, but would have 5",
    ],
    [
      { n1: [10, "10 ssd"], n2: [10, "10 ssd"], n3: [10, "10 ssd"] },
      { name: "fast", rule: "ssd" },
      2,
      "pool fast keeps 3 replicas and would need at least 3 ssd OSDs, but would have 2",
    ],
  ] as const)("names the pool that could not be placed: %#", async (hosts, pool, osd, text) => {
    expect(await obstacles(await snapshotOf({ hosts, pools: [pool] }), remove(osd))).toEqual([text]);
  });

  it("maps nothing once the last OSD of a rule's class is gone", async () => {
    const snapshot = await snapshotOf({
      hosts: { n1: [10, "10 ssd"] },
      pools: [{ name: "fast", size: 1, rule: "ssd" }],
    });
    expect((await model.predict(snapshot, [remove(2)])).pools[0]).toMatchObject({
      unreadable: 32,
      writableBytes: 0,
    });
  });

  it("does not blame a change for a pool that was unmappable before", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "wide", size: 4 }] });
    expect(await obstacles(snapshot, { kind: "add-osd", host: "n1", sizeBytes: gib })).toEqual([]);
  });

  it("predicts a new rule, size and host", async () => {
    const snapshot = await snapshotOf({
      hosts: { n1: [10, 10], n2: [10, 10] },
      pools: [{ name: "data", rule: "microceph_auto_osd", storedGib: 1 }],
    });
    expect(evaluateNow(snapshot).pools[0]?.tolerates).toMatchObject({
      hosts: 0,
      criticalHosts: ["n1", "n2"],
    });
    const [take, , emit] = replicatedSteps("host");
    const steps = [
      take,
      { op: "choose_firstn", num: 0, type: "host" },
      { op: "chooseleaf_firstn", num: 2, type: "osd" },
      emit,
    ];
    const paired = await model.predict(snapshot, [
      { kind: "add-rule", name: "pairs", steps } as Change,
      { kind: "set-pool", pool: "data", rule: "pairs", size: 4 },
    ]);
    expect(paired.pools[0]).toMatchObject({ movedBytes: gib, tolerates: { hosts: 1, osds: 2 } });
    const grown = await model.predict(snapshot, [
      { kind: "add-osd", host: "n3", sizeBytes: 10 * gib },
      { kind: "set-pool", pool: "data", rule: "microceph_auto_host" },
    ]);
    expect(grown.osds.at(-1)).toMatchObject({ id: 5, host: "n3", deviceClass: "hdd", usedBytes: gib });
  });

  it("does not count twice what a running backfill has already copied", async () => {
    const snapshot = await snapshotOf({
      hosts: { n1: [10, 10] },
      pools: [{ name: "data", size: 1, rule: "microceph_auto_osd", storedGib: 4 }],
    });
    const moving = withGroups(snapshot, () => ({ up: [2] }));
    const osds = moving.osds.map((osd) =>
      osd.id === 2 ? { ...osd, usedBytes: osd.usedBytes + gib, dataBytes: osd.dataBytes + gib } : osd,
    );
    expect((await model.predict({ ...moving, osds }, [remove(1)])).osds).toMatchObject([
      { usedBytes: 4 * gib },
    ]);
  });

  it("counts the data of an OSD that already serves a group but has not recovered it yet", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "data", storedGib: 9 }] });
    const recovering = withGroups(snapshot, ({ acting, complete }) => {
      const moved = acting.map((osd) => (osd === 1 ? 2 : osd));
      return { acting: moved, up: moved, complete: complete.filter((osd) => osd !== 1) };
    });
    const { osds, movedBytes } = await model.predict(recovering, [remove(1)]);
    const atStart = await model.predict(snapshot, [remove(1)]);
    expect([osds[0]?.usedBytes, movedBytes]).toEqual([9 * gib, atStart.movedBytes]);
  });

  it("follows an upmap exception until its target is removed or it breaks the failure domain", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "data" }] });
    const groupsOn = async (
      osd: number,
      from: number,
      to: number,
      ...changes: Change[]
    ): Promise<number | undefined> => {
      const forecast = await model.predict(
        withGroups(snapshot, () => ({ upmapItems: [[from, to]] })),
        changes,
      );
      return forecast.osds.find(({ id }) => id === osd)?.groups;
    };
    expect(await groupsOn(2, 1, 2)).toBe(32);
    expect(await groupsOn(1, 1, 2, remove(2))).toBe(32);
    expect(await groupsOn(1, 1, 3)).toBe(evaluateNow(snapshot).osds[0]?.groups);
  });

  it("keeps an upmap exception that crowds one host, if the rule chooses hosts in a step of their own", async () => {
    const snapshot = await snapshotOf({ hosts: { n1: [10, 10, 10], n2: [10] }, pools: [{ name: "data" }] });
    const rule = "microceph_two_hosts";
    const changes: Change[] = [...ruleChanges(rule), { kind: "set-pool", pool: "data", rule }];
    const criticalHosts = async (upmapItems: [number, number][]): Promise<readonly string[] | undefined> => {
      const forecast = await model.predict(
        withGroups(snapshot, () => ({ upmapItems })),
        changes,
      );
      return forecast.pools[0]?.keepsData.criticalHosts;
    };
    expect(await criticalHosts([])).toEqual([]);
    expect(await criticalHosts([[4, 1]])).toEqual(["n1"]);
  });

  it("runs crushtool only for new questions, and leaves no files", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "data" }] });
    const directory = mkdtempSync(join(tmpdir(), "placement-"));
    let runs = 0;
    const run: typeof runProgram = (...args) => {
      runs += 1;
      return runProgram(...args);
    };
    const counting = new PlacementModel({ run, directory });
    await counting.predict(snapshot, []);
    await counting.predict(snapshot, [{ kind: "stop-osds", osds: [1] }]);
    expect([runs, readdirSync(directory)]).toEqual([2, []]);
    rmSync(directory, { recursive: true });
  });
});

describe("the present state", () => {
  it("counts stopped OSDs as failures, and moves nothing", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "data", storedGib: 1 }] });
    expect(evaluateNow(snapshot, [1, 2]).pools[0]).toMatchObject({
      degraded: 32,
      belowMinSize: 0,
      movedBytes: 0,
      tolerates: { osds: 0, hosts: 0, criticalHosts: ["n2", "n3"] },
      keepsData: { osds: 1, hosts: 1, criticalHosts: [] },
    });
    expect(evaluateNow(snapshot, [1, 2, 3, 4]).pools[0]).toMatchObject({
      belowMinSize: 32,
      unreadable: 0,
      tolerates: { osds: -1 },
    });
  });

  it("does not rely on a replica that is still recovering", async () => {
    const snapshot = await snapshotOf({ hosts: threeByTwo, pools: [{ name: "data" }] });
    const recovering = withGroups(snapshot, ({ complete }) => ({
      complete: complete.filter((osd) => osd !== 1),
    }));
    expect(evaluateNow(recovering).pools[0]?.tolerates.criticalHosts).toEqual(["n2", "n3"]);
  });
});

it("splits a pool's objects as Ceph does when the number of groups is not a power of two", () => {
  expect([0, 1, 2, 3, 4, 5].map((group) => hashShare(group, 6) * 8)).toEqual([1, 1, 2, 2, 1, 1]);
  expect([4, 5, 6, 7, 8].map((group) => stableMod(group, 6))).toEqual([4, 5, 2, 3, 0]);
  expect([hashShare(0, 1), stableMod(5, 1), hashShare(3, 4)]).toEqual([1, 0, 0.25]);
});

it("predicts that nothing is mapped if every OSD is out, for which crushtool prints nothing", async () => {
  const snapshot = await snapshotOf({ hosts: { n1: [10], n2: [10], n3: [10] }, pools: [{ name: "data" }] });
  const { pools } = await model.predict(snapshot, [{ kind: "out-osds", osds: [1, 2, 3] }]);
  expect(pools).toMatchObject([{ unmappable: 32 }]);
});
