import { expect, it } from "vitest";
import {
  judgeReplacement,
  type ReplacementQuestion,
} from "#features/storage/disks/replacing/replacement-verdict.ts";
import { gib, model, settled, snapshotOf, type TestPool } from "#test/support/placement.ts";

const disks = [10, "10 ssd"] as const;
const disk = (size: number): ReplacementQuestion["disk"] => ({ path: "/dev/new", bytes: size * gib });
const coded = { name: "coded", dataShards: 2 };

async function replace(pool: TestPool, question: Partial<ReplacementQuestion> = {}, down: number[] = []) {
  const created = await snapshotOf({ hosts: { n1: disks, n2: disks, n3: disks }, pools: [pool] });
  const snapshot = await settled(created, [{ kind: "stop-osds", osds: down }]);
  const { refusal } = await judgeReplacement(
    snapshot,
    { osd: 1, disk: disk(10), bypass: false, confirmNoRedundancy: false, ...question },
    (changes) => model.predict(snapshot, changes),
  );
  return refusal && `${refusal.code}: ${refusal.message}`;
}

it.each([coded, { name: "pair", size: 2 }])("asks before $name loses its redundancy", async (pool) => {
  expect(await replace(pool)).toMatch(new RegExp(`^OSD_NEEDED: .*${pool.name} would have no redundancy`));
  expect(await replace(pool, { confirmNoRedundancy: true })).toBeNull();
  expect(await replace(pool, { bypass: true })).toBeNull();
  expect(await replace(pool, {}, [1])).toBeNull();
});

it("never lets the confirmation stop I/O", async () => {
  expect(await replace({ ...coded, minSize: 3 }, { confirmNoRedundancy: true })).toContain(
    "would stop serving I/O",
  );
  expect(await replace({ name: "single", size: 1 }, { confirmNoRedundancy: true })).toContain(
    "would stop serving I/O",
  );
});

it("accepts three replicas, and ignores a pool that does not use the OSD", async () => {
  expect(await replace({ name: "data" })).toBeNull();
  expect(await replace({ name: "pair", size: 2, rule: "ssd" })).toBeNull();
});

it("refuses a smaller disk that the data would fill, also if the old disk is dead", async () => {
  const pool = { name: "data", storedGib: 10 };
  expect(await replace(pool, { disk: disk(9) })).toBeNull();
  expect(await replace(pool, { disk: disk(3) }, [1])).toMatch(
    /^DISK_TOO_SMALL: .*osd\.1 on n1 would be \d+ % full/,
  );
});

it("accepts a disk of the same size in a nearly full cluster", async () => {
  expect(await replace({ name: "data", rule: "ssd", storedGib: 9 }, { osd: 2 })).toBeNull();
});
