import { expect, it } from "vitest";
import { memberToRemove } from "#features/lifecycle/members/member-removal.ts";
import { admitKind, removeKind } from "#state/journal/members.ts";
import { partialMember } from "#test/support/partial-member.ts";

const joins = (peer: string, name = "n3") =>
  ({ kind: admitKind, state: "done", body: { peer, name } }) as const;
const removed = (reason: string, openedAt = "2027-01-09T00:00:00Z") =>
  ({ kind: removeKind, state: "done", openedAt, body: { peer: "old", reason } }) as const;
const dies = removed("the node was declared dead");
const reinstalled = [joins("old"), joins("new"), dies];
const joinedLater = [joins("old"), dies, joins("new")];

function select(entries: typeof reinstalled, self: string, change: object = {}, state = "alive"): string {
  const cluster = partialMember({
    self,
    journal: { entries: () => entries, members: () => new Map([["new", { name: "n3", handle: "n3-2" }]]) },
    document: { view: () => ({ labels: {}, nodes: {} }) },
    deps: { now: () => Date.parse("2027-01-10T00:00:00Z") },
    presence: { stateOf: () => state },
  });
  return memberToRemove(cluster, { node: "n3", dead: false, force: true, ...change }).id;
}

it.each([
  ["that was a member at the first removal", reinstalled, "n1"],
  ["that has run the first removal itself", reinstalled, "new"],
  ["that has joined since", joinedLater, "n1"],
  ["that was renamed like its predecessor", [joins("old", "debian"), joins("new", "debian"), dies], "n1"],
])("a repeated --force does not select a namesake %s", (_, entries, self) => {
  expect(() => select(entries, self)).toThrow("microceph cluster remove new --force");
});

it.each([
  ["by its ID", reinstalled, "n1", { node: "new" }],
  ["without --force", reinstalled, "n1", { force: false }],
  ["by the charm on the node itself", joinedLater, "new", {}],
  [
    "after it has left and joined again",
    [joins("old"), removed("its removal was requested"), joins("new")],
    "n1",
    {},
  ],
  [
    "more than a week after its predecessor",
    [joins("old"), joins("new"), removed("the node was declared dead", "2027-01-01T00:00:00Z")],
    "n1",
    {},
  ],
  ["after the death of another host", [joins("old", "n2"), joins("new"), dies], "n1", {}],
])("a member can be removed %s", (_, entries, self, change) => {
  expect(select(entries, self, change)).toBe("new");
});

it("a repeated --dead selects an offline successor only by its ID", () => {
  const dead = { dead: true, force: false };
  expect(() => select(reinstalled, "n1", dead, "failed")).toThrow("microceph cluster remove new --dead");
  expect(select(reinstalled, "n1", { ...dead, node: "new" }, "failed")).toBe("new");
});
