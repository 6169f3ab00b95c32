import { expect, it } from "vitest";
import { type CrushChange, estimateCrushChange } from "#control/crush/crush-estimate.ts";
import { gib, model, snapshotOf, type TestCluster } from "#test/support/placement.ts";

const even = { n1: [10, 10], n2: [10, 10], n3: [10, 10] };
const toHosts: CrushChange = { moves: [], domain: { to: "host", pools: ["ours"] } };

async function estimate(change: CrushChange, hosts: TestCluster["hosts"] = even, leaving: number[] = []) {
  const pools = ["ours", "users"].map((name) => ({ name, rule: "microceph_auto_osd", storedGib: 2 }));
  return estimateCrushChange(model, await snapshotOf({ hosts, pools }), change, leaving);
}

it("moves nothing when nothing changes", async () => {
  const { moved } = await estimate({ moves: [], domain: { to: "osd", pools: ["ours"] } });
  expect(moved).toEqual({ copies: 0, bytes: 0, pools: [] });
});

it("moves a part of the named pool, and no other pool, to a wider failure domain", async () => {
  const { moved, obstacles } = await estimate(toHosts);
  expect([moved.pools.map(({ name }) => name), obstacles]).toEqual([["ours"], []]);
  expect(moved.copies).toBeGreaterThan(0);
  expect(moved.copies).toBeLessThan(32 * 3);
  expect(moved.bytes).toBe((moved.copies * 2 * gib) / 32);
});

it("reports what every pool moves when hosts get zones", async () => {
  const moves = Object.entries({ n1: "az.a", n2: "az.b", n3: "az.a" }).map(([bucket, rack]) => ({
    bucket,
    rack,
  }));
  const { moved } = await estimate({ moves, domain: null });
  expect(moved.pools.map(({ name }) => name)).toEqual(["ours", "users"]);
});

it("objects when a small host could not hold a replica of everything", async () => {
  const { obstacles } = await estimate(toHosts, { ...even, n3: [2] });
  expect(obstacles).toEqual([expect.stringMatching(/^osd\.5 on n3 would be 1\d\d % full/)]);
});

it("does not count on OSDs that are being removed", async () => {
  const { obstacles } = await estimate(toHosts, even, [5, 6]);
  expect(obstacles).toEqual(["pool ours keeps 3 replicas across hosts, but only 2 hosts would have OSDs"]);
});
