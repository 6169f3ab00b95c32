import { expect, it } from "vitest";
import { drainDamage, drainHold } from "#ceph/placement/drain.ts";
import { type Erasure, erasureObstacle } from "#ceph/placement/erasure.ts";
import { evaluateNow } from "#ceph/placement/evaluate.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { oneGroup } from "#test/support/placement.ts";

type Case = [string, PlacementSnapshot, Partial<Erasure>, string | undefined];

const replacement: Erasure = { osd: 1, mode: "replace", hasFailed: false, alsoDown: [] };
const down = { down: [1] };
const dead = { hasFailed: true };
const fewer = { mode: "fewer-copies" } as const;
const recovering = { state: "active+recovering+degraded", complete: [2] };
const peered = { state: "undersized+degraded+peered", acting: [2] };
const coded = { erasure: true, size: 4, dataShards: 2, minSize: 3 };
const shards = { ...recovering, acting: [null, 2, 3, 4], complete: [2, 3] };
const unlocated = { state: "active+clean+inconsistent" };
const damagedOn = (...damaged: number[]): PlacementSnapshot => oneGroup({ ...unlocated, damaged });
const forgotten = { state: "active+undersized+degraded+inconsistent" };

it.each<Case>([
  ["all copies are complete", oneGroup(), {}, undefined],
  ["another copy is recovering", oneGroup(recovering), {}, "incomplete"],
  ["another copy hangs or may stop", oneGroup(), { alsoDown: [2] }, "incomplete"],
  ["a job is restarting it", oneGroup(), { isRestarting: true }, "incomplete"],
  ["only unrelated OSDs may stop", oneGroup(), { alsoDown: [1, 4] }, undefined],
  ["the pool needs all copies to serve", oneGroup({}, { minSize: 3 }), {}, "incomplete"],
  ["it has the only copy", oneGroup({ acting: [1] }, { size: 1, minSize: 1 }), {}, "needed"],
  ["it may be a source for recovery", oneGroup({ ...recovering, acting: [2, 3, 4] }), {}, "incomplete"],
  ["it is failing, but still serves", oneGroup(recovering), dead, "incomplete"],
  [
    "it is failing, and was stopped for the erasure",
    oneGroup(recovering, down),
    { ...dead, before: oneGroup() },
    "incomplete",
  ],
  ["it is down, and the others are complete", oneGroup({}, down), {}, undefined],
  ["it is down during a recovery", oneGroup(recovering, down), {}, "incomplete"],
  ["it is dead during a recovery", oneGroup(recovering, down), dead, undefined],
  [
    "it is dead, and the last copy hangs",
    oneGroup(recovering, down),
    { ...dead, alsoDown: [2] },
    "incomplete",
  ],
  ["it is given up during a recovery", oneGroup(recovering, down), fewer, undefined],
  ["it is down, and I/O is blocked", oneGroup(peered, down), {}, "needed"],
  ["it is given up, and I/O is blocked", oneGroup(peered, down), fewer, "needed"],
  ["it is dead, and I/O waits for its replacement", oneGroup(peered, down), dead, undefined],
  [
    "only the manager's pool is blocked",
    oneGroup(peered, { ...down, name: ".mgr", applications: ["mgr"] }),
    {},
    undefined,
  ],
  ["a group waits for it", oneGroup({ state: "down" }, down), dead, "needed"],
  ["objects are unfound", oneGroup({ ...recovering, complete: [] }, down), dead, "needed"],
  ["a group is peering", oneGroup({ state: "peering" }, down), dead, "unknown"],
  ["the report predates its stop", oneGroup({ acting: [1, 2, 3] }, down), {}, "unknown"],
  ["the report predates another stop", oneGroup({ acting: [1, 2, 3] }, { down: [2] }), {}, "unknown"],
  ["it is down, and k shards are left", oneGroup(shards, { ...coded, ...down }), {}, "incomplete"],
  ["it is dead, and k shards are left", oneGroup(shards, { ...coded, ...down }), dead, undefined],
  [
    "it is dead, and fewer shards are left",
    oneGroup({ ...shards, complete: [2] }, { ...coded, ...down }),
    dead,
    "needed",
  ],
  ["its own copy is damaged", damagedOn(1), {}, undefined],
  ["another copy is damaged", damagedOn(2), {}, "damaged"],
  ["another copy is damaged, and fewer copies are accepted", damagedOn(2), fewer, "damaged"],
  ["its own and another copy are damaged", damagedOn(1, 2), {}, "damaged"],
  ["any copy may be damaged", oneGroup(unlocated), {}, "damaged"],
  ["unrelated data is damaged", oneGroup(unlocated), { osd: 4 }, undefined],
  ["it is down, and any copy may be damaged", oneGroup(forgotten, down), {}, "damaged"],
  ["it was stopped with the damaged copy", oneGroup(forgotten, down), { before: damagedOn(1) }, undefined],
  ["damage was found as it stopped", oneGroup(forgotten, down), { ...fewer, before: oneGroup() }, "damaged"],
  ["it is dead, and one of two other copies may be damaged", oneGroup(forgotten, down), dead, undefined],
  [
    "it is dead, and the last copy may be damaged",
    oneGroup({ ...forgotten, acting: [2] }, down),
    dead,
    "damaged",
  ],
  [
    "it is given up, and one of k shards may be damaged",
    oneGroup({ ...shards, ...forgotten }, { ...coded, ...down }),
    fewer,
    "damaged",
  ],
])("judges the erasure of an OSD when %s", (_case, snapshot, facts, kind) => {
  expect(erasureObstacle(snapshot, { ...replacement, ...facts })?.kind).toBe(kind);
});

it("drains only damaged copies, and otherwise names the repair", () => {
  expect(drainDamage(damagedOn(1), [1, 4], "n1")).toBeNull();
  expect(drainDamage(damagedOn(1), [1, 2], "n1")).toContain("`ceph pg repair 1.0`");
  expect(drainDamage(damagedOn(1, 2), [1], "n1")).not.toBeNull();
  expect(drainDamage(oneGroup(unlocated), [1], "n1")).not.toBeNull();
});

it("resumes a paused drain only after a repair, but does not interrupt a running drain", () => {
  const snapshot = oneGroup(unlocated);
  const holds = [true, false].map((isPaused) =>
    drainHold(snapshot, evaluateNow(snapshot), { osds: [1], isPaused, acceptsFewerCopies: false }),
  );
  expect(holds).toMatchObject([{ kind: "damaged" }, null]);
});

it("does not believe a report from before the restart of another copy's OSD", () => {
  const kindAt = (reportedEpoch: number): string | undefined => {
    const snapshot = oneGroup({ reportedEpoch });
    const osds = snapshot.osds.map((osd) => ({ ...osd, upFrom: osd.id === 2 ? 20 : 5 }));
    return erasureObstacle({ ...snapshot, osds }, replacement)?.kind;
  };
  expect([kindAt(19), kindAt(20)]).toEqual(["unknown", undefined]);
});
