import { expect, it } from "vitest";
import { planControl } from "#features/lifecycle/roles/control-plan.ts";
import type { PeerId } from "#ids/ids.ts";

const nothing = { targets: [], off: [] };
/** All but the first have a monitor. */
const members = (...roles: (boolean | null)[]) =>
  roles.map((control, n) => ({
    id: `n${n}` as PeerId,
    handle: `n${n}`,
    alive: true,
    control,
    hasMonitor: n > 0,
  }));

it("names no more monitors than there are to be, and moves none without need", () => {
  const four = members(true, true, true, true);
  expect(planControl("mon", four, nothing).spec.targets).toEqual(["n1", "n2", "n3"]);
  expect(planControl("mgr", four, nothing).spec.targets).toHaveLength(4);
});

it("waits for a monitor to go only where another member can have it", () => {
  const leaves = (...roles: (boolean | null)[]) =>
    planControl("mon", members(...roles), nothing).waits.some(({ isWanted }) => !isWanted);
  expect([leaves(true, false), leaves(true, true, false), leaves(null, true, true, false)]).toEqual([
    false,
    false,
    true,
  ]);
});

it("leaves members that the policy omits as they were, and keeps one daemon", () => {
  const before = { targets: [], off: ["n0" as PeerId] };
  expect(planControl("mgr", members(null, true), before).spec).toEqual({ targets: ["n1"], off: ["n0"] });
  expect(() => planControl("mgr", members(null, false), before)).toThrow("keep-one");
});
