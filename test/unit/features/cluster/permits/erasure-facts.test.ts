import { randomUUID } from "node:crypto";
import { expect, it } from "vitest";
import { type ErasureFacts, erasureObstacle } from "#ceph/placement/erasure.ts";
import { kinds } from "#control/decisions.ts";
import { erasureFacts } from "#features/cluster/permits/erasure-facts.ts";
import type { Json } from "#ids/json.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { oneGroup } from "#test/support/placement.ts";

/** No member reports any OSD. */
function factsOf(
  osd: number,
  purges: readonly [number, string][],
  presence = "alive",
  result: Json = { epoch: 40 },
) {
  const entries = purges.map(([id, state]) => ({
    kind: kinds.osdPurge,
    state,
    result,
    body: { osd: id, uuid: randomUUID(), host: null, keepId: true },
  }));
  const member = partialMember({
    self: "n1",
    voters: () => [],
    presence: { stateOf: () => presence },
    journal: {
      entries: () => entries,
      members: () => new Map(["n1", "n2"].map((name) => [name, { name, handle: name }])),
    },
    document: { view: () => ({ labels: {}, nodes: {}, settings: {} }) },
  });
  return erasureFacts(member, osd);
}

/** Why osd.1 may not be replaced while it is down and the other copies are recovering. */
function obstacleTo(facts: ErasureFacts, upFrom: number): string | undefined {
  const snapshot = oneGroup({ state: "active+recovering+degraded", complete: [2] }, { down: [1] });
  const osds = snapshot.osds.map((osd) => (osd.id === 1 ? { ...osd, upFrom } : osd));
  return erasureObstacle({ ...snapshot, osds }, { ...facts, osd: 1, mode: "replace" })?.kind;
}

it("counts the OSD of an unfinished replacement as failed, unless a silent member may have it", () => {
  expect(obstacleTo(factsOf(1, [[1, "done"]]), 12)).toBeUndefined();
  expect(obstacleTo(factsOf(1, [[1, "done"]], "failed"), 12)).toBe("incomplete");
  expect(obstacleTo(factsOf(1, [[2, "done"]]), 12)).toBe("incomplete");
});

it("keeps the copies of a replaced OSD that has started since, although no member reports it", () => {
  expect(obstacleTo(factsOf(1, [[1, "done"]]), 45)).toBe("incomplete");
});

it("keeps the copies of an OSD that version 0.3.0 has replaced, because it recorded no epoch", () => {
  expect(obstacleTo(factsOf(1, [[1, "done"]], "alive", null), 12)).toBe("incomplete");
});

it("makes the later of two open purges give way", () => {
  const alsoDown = (osd: number) =>
    factsOf(osd, [
      [2, "open"],
      [1, "open"],
    ]).alsoDown;
  expect([1, 2, 3].map(alsoDown)).toEqual([[2], [], [2, 1]]);
});
