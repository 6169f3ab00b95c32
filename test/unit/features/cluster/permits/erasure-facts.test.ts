import { randomUUID } from "node:crypto";
import { expect, it } from "vitest";
import { kinds } from "../../../../../src/control/decisions.ts";
import { erasureFacts } from "../../../../../src/features/cluster/permits/erasure-facts.ts";
import { partialMember } from "../../../../support/partial-member.ts";

/** No member reports any OSD. */
function factsOf(osd: number, purges: readonly [number, string][], presence = "alive") {
  const entries = purges.map(([id, state]) => ({
    kind: kinds.osdPurge,
    state,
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

it("counts the OSD of an unfinished replacement as failed, unless a silent member may have it", () => {
  expect(factsOf(2, [[2, "done"]]).hasFailed).toBe(true);
  expect(factsOf(2, [[2, "done"]], "failed").hasFailed).toBe(false);
  expect(factsOf(2, [[1, "done"]]).hasFailed).toBe(false);
});

it("makes the later of two open purges give way", () => {
  const alsoDown = (osd: number) =>
    factsOf(osd, [
      [2, "open"],
      [1, "open"],
    ]).alsoDown;
  expect([1, 2, 3].map(alsoDown)).toEqual([[2], [], [2, 1]]);
});
