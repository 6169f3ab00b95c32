import { expect, it } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { DrainGuard } from "#features/storage/disks/removing/drain-guard.ts";
import { placementOf, settled, snapshotOf } from "#test/support/placement.ts";

const hosts = { n1: [10, 10], n2: [10, 10], n3: [10] };
const drain = { osds: [5], isPaused: false, acceptsFewerCopies: false };

it("holds a removal with fewer copies until the groups that can be placed have left", async () => {
  const before = await snapshotOf({
    hosts,
    pools: [{ name: "data" }, { name: "coded", dataShards: 2, rule: "erasure_osd" }],
  });
  const moved = await settled(before, [{ kind: "remove-osds", osds: [5] }]);
  let [now, snapshot] = [0, before];
  const guard = new DrainGuard(
    placementOf(() => snapshot),
    () => now,
  );
  const hold = (acceptsFewerCopies: boolean) => guard.holdOf({ ...drain, acceptsFewerCopies }, [5], {});
  expect([await hold(false), await hold(true)]).toMatchObject([{ kind: "unmappable" }, { kind: "moving" }]);
  // The shards have moved. The third replica of `data` has nowhere to go, and is still on osd.5.
  snapshot = { ...before, pools: [...before.pools.slice(0, 1), ...moved.pools.slice(1)] };
  now = 2_000;
  expect(await hold(true)).toBeNull();
});

it("holds both of two removals that were accepted at once, if only one of them can finish", async () => {
  const snapshot = await snapshotOf({ hosts, pools: [{ name: "data" }] });
  const guard = new DrainGuard(
    placementOf(() => snapshot),
    () => 0,
  );
  const hold = (osd: number, leaving: number[]) => guard.holdOf({ ...drain, osds: [osd] }, leaving, {});
  expect([await hold(1, [1]), await hold(1, [1, 2]), await hold(2, [1, 2])]).toMatchObject([
    null,
    { kind: "unmappable" },
    { kind: "unmappable" },
  ]);
});

it("reports a failed prediction as unknown", async () => {
  const placement = placementOf(() => Promise.reject(new MicrocephError("NOT_READY", "no manager")));
  expect(await new DrainGuard(placement, () => 0).holdOf(drain, [5], {})).toMatchObject({ kind: "unknown" });
});
