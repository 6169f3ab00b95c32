import { expect, it, vi } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import * as snapshots from "#ceph/placement/read-snapshot.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { overcommitWarning } from "#features/storage/capacity/overcommit.ts";
import { withoutDownReplicas } from "#features/storage/capacity/stored-bytes.ts";
import { usageOf } from "#features/storage/pools/pools.ts";
import { partial } from "#test/support/partial-member.ts";
import { gib, snapshotOf } from "#test/support/placement.ts";

const healthy = await snapshotOf({ hosts: { n1: [10], n2: [10], n3: [10] }, pools: [{ name: "data" }] });
const poolid = healthy.pools[0]?.id ?? 0;

/** osd.3 is down. */
const failed = (storedBytes: number, state: string): PlacementSnapshot => ({
  ...healthy,
  osds: healthy.osds.map((osd) => ({ ...osd, up: osd.id !== 3 })),
  pools: healthy.pools.map((pool) => ({
    ...pool,
    storedBytes,
    groups: pool.groups.map((group) => ({ ...group, state })),
  })),
});
const reporting = () => ({
  run: vi.fn(async () => ({ pool_stats: [{ poolid, stat_sum: { num_bytes: 150, num_omap_bytes: 10 } }] })),
});

it.each([
  ["without the last report of the failed OSD", 240, "active+undersized+degraded", 160],
  ["as they are if Ceph no longer counts that report", 160, "active+undersized+degraded", 160],
  ["as they are for sparse objects", 100, "active+undersized+degraded", 100],
  ["as they are if a group's size is unknown", 240, "unknown", 240],
])("counts the stored bytes %s", async (_, reported, state, expected) => {
  const { pools } = await withoutDownReplicas(reporting(), failed(reported, state), {});
  expect(pools[0]?.storedBytes).toBe(expected);
});

it("lists the pools without the last report of a failed OSD", async () => {
  const snapshot = failed(240, "active+undersized+degraded");
  using _ = vi.spyOn(snapshots, "readSnapshot").mockResolvedValue(snapshot);
  const ceph = partial<CephCommands>({
    ...reporting(),
    mgrStat: async () => ({ available: true }),
    osdTree: async () => ({ osds: [{ up: true }, { up: false }] }),
    poolUsage: async () => new Map([["data", 240]]),
  });
  expect((await usageOf(ceph, {}))?.get("data")).toBe(160);
});

it("asks Ceph nothing while all OSDs are up", async () => {
  const ceph = reporting();
  await withoutDownReplicas(ceph, healthy, {});
  expect(ceph.run).not.toHaveBeenCalled();
});

it.each([
  [500, 0, "vms", 3.6 * gib, /offers 500.00 GiB, but the cluster has space for only 3.60 GiB/],
  [10, 7, "vms", 3.6 * gib, /^fits$/],
  [2, 0, "new", 3.6 * gib, /only 1.00 GiB/],
  [2, 0, "vms", null, /free space is unknown/],
])("judges an image of %d GiB with %d GiB written in the pool %s", (size, used, pool, free, expected) => {
  const report = {
    pools: [{ pool: "vms", writableBytes: free }],
    space: { pool: "big", writableBytes: gib },
  };
  const image = { data_pool: pool, bytes: size * gib, used_bytes: used * gib };
  expect(overcommitWarning(image, report) ?? "fits").toMatch(expected);
});
