import { describe, expect, it } from "vitest";
import { applyChanges, type Change, type CrushEdit } from "#ceph/placement/changes.ts";
import { applyCrushEdits, editedSource } from "#ceph/placement/crush-source-edit.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { type JoiningDisks, keepPoolsInPlace } from "#features/storage/disks/adding/new-disk-class.ts";
import { diskClassEdits, previewDiskClass } from "#features/storage/disks/disk-class.ts";
import { checkClassPlan } from "#features/storage/pools/class-estimate.ts";
import { previewPoolClass } from "#features/storage/pools/class-move.ts";
import { poolClassRequest } from "#features/storage/pools/contract.ts";
import { defaultClassEdits, separationEdits } from "#features/storage/pools/default-class.ts";
import { compiled, MixedCeph, sourceOf } from "#test/support/mixed-ceph.ts";
import { gib, model, type TestCluster } from "#test/support/placement.ts";

const uniform: TestCluster = {
  hosts: { n1: [100, 50], n2: [100, 100], n3: [70, 100], n4: [100] },
  racks: { n1: "az.a", n2: "az.a" },
  // The second pool has the operator's own rule.
  pools: [
    { name: "old", storedGib: 20 },
    { name: "own", size: 4, dataShards: 2, storedGib: 20 },
  ],
};
const mixed: TestCluster = {
  hosts: { n1: [100, "10 ssd"], n2: [100, "10 ssd"], n3: [100, "10 ssd"] },
  pools: [
    { name: "big", storedGib: 30 },
    { name: "fast", rule: "ssd", storedGib: 1 },
    { name: "small", storedGib: 1 },
  ],
};
const ssds = ["n1", "n2", "n3"].map(
  (host): Change => ({ kind: "add-osd", host, sizeBytes: 100 * gib, deviceClass: "ssd" }),
);

async function mappings(snapshot: PlacementSnapshot, changes: readonly Change[] = []): Promise<unknown> {
  return (await model.predict(snapshot, changes)).pools.map(({ mapping }) => mapping);
}

function join(ceph: MixedCeph, disks: Partial<JoiningDisks>): Promise<string[]> {
  const joining = { host: "n1", classes: ["ssd"], leaving: [], dryRun: false, ...disks };
  return keepPoolsInPlace(ceph.commands, ceph.member.deps.cephNode.placement, joining, {});
}

function addDisks(ceph: MixedCeph, ...classes: string[]): Promise<string[]> {
  return join(ceph, { classes });
}

describe("the first disks of another class", () => {
  it("move no data, whereas they would without the restriction", async () => {
    const ceph = await MixedCeph.of(uniform);
    const before = await mappings(ceph.snapshot);
    expect(await mappings(ceph.snapshot, ssds)).not.toEqual(before);
    expect(await addDisks(ceph, "ssd")).toEqual([expect.stringContaining("stay on the hdd disks")]);
    expect(await mappings(ceph.snapshot, ssds)).toEqual(before);
  });

  it("are announced by a dry run, which changes nothing", async () => {
    const ceph = await MixedCeph.of(uniform);
    expect([await join(ceph, { dryRun: true }), ceph.changes]).toEqual([
      [expect.stringContaining("would be restricted to the hdd disks")],
      0,
    ]);
  });

  it("move no data if two nodes apply the restriction at the same time", async () => {
    const ceph = await MixedCeph.of(uniform);
    const [before, edits] = [await mappings(ceph.snapshot), separationEdits(ceph.snapshot)];
    for (const _ of ["n1", "n2"]) await applyCrushEdits(ceph.commands, edits, {});
    expect(await mappings(ceph.snapshot)).toEqual(before);
  });

  it("are used by a pool that lacks a replica", async () => {
    const ceph = await MixedCeph.of({ hosts: { n1: [100], n2: [100] }, pools: [{ name: "old" }] });
    expect(await addDisks(ceph, "ssd")).toEqual([expect.stringContaining("data moves to the new ssd disks")]);
    expect(ceph.changes).toBe(0);
  });

  it.each<[string, TestCluster]>([
    ["one disk", { hosts: { n1: [100] }, pools: [{ name: "old", size: 1, rule: "microceph_auto_osd" }] }],
    ["one host", { hosts: { n1: [100, 100, 100] }, pools: [{ name: "old", rule: "microceph_auto_osd" }] }],
    ["two hosts", { hosts: { n1: [100], n2: [100] }, pools: [{ name: "old", size: 2 }] }],
    ["a rule over disks", { ...uniform, pools: [{ name: "old", rule: "microceph_auto_osd" }] }],
  ])("are used by a growing cluster with %s", async (_, cluster) => {
    const ceph = await MixedCeph.of(cluster);
    expect([await addDisks(ceph, "ssd"), ceph.changes]).toEqual([[expect.stringContaining("data moves")], 0]);
  });

  it("can stand in for a disk that is down or leaving", async () => {
    const ceph = await MixedCeph.of(uniform);
    await join(ceph, { leaving: [1] });
    const whole = ceph.copy();
    ceph.snapshot = applyChanges(ceph.snapshot, [{ kind: "stop-osds", osds: [1] }]);
    await addDisks(ceph, "ssd");
    expect(ceph.changes).toBe(0);
    // Once the pools have a class, the warning says how the new disk can help.
    await addDisks(whole, "ssd");
    whole.snapshot = applyChanges(whole.snapshot, [{ kind: "stop-osds", osds: [1] }]);
    expect((await addDisks(whole, "ssd"))[0]).toContain("microceph disk set-class osd.N --class hdd");
  });

  it("are the only disks that change a rule", async () => {
    const ceph = await MixedCeph.of(uniform);
    expect([await addDisks(ceph, "hdd"), ceph.changes]).toEqual([[], 0]);
  });
});

describe("the model predicts an edit of the real CRUSH map", () => {
  it.each<[string, TestCluster, (snapshot: PlacementSnapshot) => CrushEdit[]]>([
    ["a restriction of uniform disks", uniform, separationEdits],
    ["a restriction of mixed disks", mixed, (snapshot) => defaultClassEdits(snapshot, "hdd")],
    ["a restriction to a class that a pool uses", mixed, (snapshot) => defaultClassEdits(snapshot, "ssd")],
    ["the class of one disk", mixed, (snapshot) => diskClassEdits(snapshot, [1], "ssd")],
    ["the renaming of a class", mixed, (snapshot) => diskClassEdits(snapshot, [2, 4, 6], "nvme")],
  ])("%s", async (_, cluster, editsOf) => {
    const { snapshot } = await MixedCeph.of(cluster);
    const edits = editsOf(snapshot);
    const { crush } = compiled(editedSource(compiled(sourceOf(snapshot.crush)).source, edits));
    expect(crush).not.toEqual(snapshot.crush);
    expect(await mappings({ ...applyChanges(snapshot, edits), crush })).toEqual(
      await mappings(snapshot, edits),
    );
  });
});

describe("set-class", () => {
  const poolPlan = async (fields: object) =>
    (await previewPoolClass((await MixedCeph.of(mixed)).member, poolClassRequest.parse(fields), {})).plan;
  const diskPlan = async (osds: number[]) =>
    (await previewDiskClass((await MixedCeph.of(mixed)).member, { osds, class: "nvme", consent: false }, {}))
      .plan;

  it("needs consent to move data, and warns while other pools have no class", async () => {
    const plan = await poolPlan({ pools: ["fast"], class: "hdd" });
    expect(plan).toMatchObject({
      outlook: { moved_bytes: 3 * gib },
      warnings: [expect.stringContaining("some pools have a device class and others have none")],
    });
    expect(() => checkClassPlan(plan, false)).toThrow("3.00 GiB would move");
    expect(() => checkClassPlan(plan, true)).not.toThrow();
  });

  it("refuses a pool that does not fit, even with consent", async () => {
    const plan = await poolPlan({ pools: ["big"], class: "ssd" });
    expect(() => checkClassPlan(plan, true)).toThrow("above the nearfull limit");
  });

  it("moves only the pools without a class to a new default class", async () => {
    const { outlook, warnings } = await poolPlan({ default: true, class: "hdd" });
    expect([outlook.pools.map(({ pool }) => pool), warnings]).toEqual([["big", "small"], []]);
  });

  it("renames a whole class without moving data, but does not take a needed disk from a pool", async () => {
    expect(await diskPlan([2, 4, 6])).toMatchObject({
      outlook: { moved_bytes: 0, pools: [] },
      refused: null,
    });
    expect((await diskPlan([2])).refused?.message).toContain("would need at least 3 ssd OSDs");
  });
});
