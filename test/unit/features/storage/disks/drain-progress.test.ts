import { expect, it } from "vitest";
import { withItem } from "#ceph/placement/crush-edit.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { DrainProgress } from "#features/storage/disks/removing/drain-progress.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import { placementOf, settled, snapshotOf, type TestPool } from "#test/support/placement.ts";

const hosts = { n1: [10, 10], n2: [10, 10], n3: [10, 10] };
const removals = { uuid: { osd: 1, mode: "drain" } as OsdRemoval };
const paused = (pool: Partial<TestPool>): Promise<PlacementSnapshot> =>
  snapshotOf({ hosts, pools: [{ name: "data", ...pool }] });

/** osd.1 has lost its weight, and its groups are in this state. */
function draining(snapshot: PlacementSnapshot, state = "active+remapped+backfill_wait"): PlacementSnapshot {
  const pools = snapshot.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.map((group) =>
      group.acting.includes(1)
        ? { ...group, state, up: group.up.map((osd) => (osd === 1 ? 2 : osd)) }
        : group,
    ),
  }));
  return { ...snapshot, pools, crush: withItem(snapshot.crush, "n1", 1, 0) };
}

async function reportAfter(seconds: number, snapshot: PlacementSnapshot): Promise<string> {
  let now = 0;
  const progress = new DrainProgress(() => now);
  const poll = () =>
    progress.poll(
      placementOf(() => snapshot),
      [1],
      removals,
      new AbortController().signal,
    );
  await poll();
  now = seconds * 1000;
  return (await poll()).text;
}

it("reports what is left while data moves, however long that takes", async () => {
  const snapshot = draining(await paused({ storedGib: 4 }), "active+remapped+backfilling");
  expect(await reportAfter(3600, snapshot)).toMatch(
    /^moving data to other OSDs: \d+ placement groups, [\d.]+ GiB left$/,
  );
});

it("says why a drain is paused, and what helps", async () => {
  expect(await reportAfter(15, await paused({ storedGib: 9 }))).toMatch(
    /^paused: osd\.2 on n1 would be 90 % full.*Add a disk to n1/,
  );
  expect(await reportAfter(15, await paused({ storedGib: 8.4 }))).toContain(
    "resumes only when this forecast is below 82 %",
  );
});

it("names the pool that can no longer be placed", async () => {
  const snapshot = draining(await paused({ size: 6, dataShards: 4, rule: "erasure_osd" }));
  expect(await reportAfter(15, snapshot)).toMatch(/^cannot finish: pool data keeps 6 shards/);
});

it("names a flag, a full OSD or an OSD that is down, but not in the first seconds", async () => {
  const clean = await paused({ storedGib: 1 });
  const frozen = { ...draining(clean), flags: ["norebalance"] };
  expect(await reportAfter(5, frozen)).toContain("moving data");
  expect(await reportAfter(15, frozen)).toContain("ceph osd unset norebalance");
  expect(await reportAfter(15, draining(clean, "active+remapped+backfill_toofull"))).toContain(
    "osd.2 would be too full",
  );
  expect(await reportAfter(15, draining(await settled(clean, [{ kind: "stop-osds", osds: [3] }])))).toContain(
    "osd.3 is down",
  );
});

it("admits a standstill whose cause is unknown", async () => {
  expect(await reportAfter(180, draining(await paused({ storedGib: 1 })))).toContain(
    "no data has moved for 3 minutes",
  );
});
