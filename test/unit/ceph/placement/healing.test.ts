import { expect, it } from "vitest";
import { canHealWithout } from "#ceph/placement/healing.ts";
import { model, snapshotOf } from "#test/support/placement.ts";

const twoEach = { n1: [100, 100], n2: [100, 100], n3: [100, 100] };

it.each([
  ["its host has another disk with free space", twoEach, { storedGib: 20 }, true],
  [
    "it is the only disk of one of three hosts",
    { n1: [100], n2: [100], n3: [100] },
    { storedGib: 20 },
    false,
  ],
  ["the other disk of its host would fill", twoEach, { storedGib: 110 }, false],
  ["a pool would have one replica in the meantime", twoEach, { storedGib: 20, size: 2 }, false],
])("healing without an OSD when %s", async (_, hosts, pool, expected) => {
  const snapshot = await snapshotOf({ hosts, pools: [{ name: "data", ...pool }] });
  expect(await canHealWithout(model, snapshot, snapshot.osds[0]?.id ?? -1)).toBe(expected);
});
