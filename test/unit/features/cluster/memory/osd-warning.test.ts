import { expect, it } from "vitest";
import { mib } from "#ceph/plan/memory-budget.ts";
import { newOsdWarnings } from "#features/cluster/memory/osd-warning.ts";

const monitor = { type: "mon", count: 1, bytes: 2048 * mib, source: "default" };
const host = { budgetBytes: 5000 * mib, daemons: [monitor] };

it("warns first that the caches are small, then that the next OSD is too many, and then of overcommitment", () => {
  expect(newOsdWarnings(host, 1)).toEqual([]);
  expect(newOsdWarnings(host, 2).join()).toMatch(
    /short of memory: 5\.57 GiB is recommended.*are small\. Run/,
  );
  expect(newOsdWarnings(host, 4).join()).toContain("The node does not have enough memory for another OSD.");
  expect(newOsdWarnings(host, 5).join()).toMatch(
    /^with 5 OSDs, this node is overcommitted.* at least 5\.90 GiB/,
  );
});

it("expects a new OSD to get the value that the operator has set for the others", () => {
  const daemons = [monitor, { type: "osd", count: 1, bytes: 2048 * mib, source: "operator" }];
  expect(newOsdWarnings({ ...host, daemons }, 1).join()).toContain("with 2 OSDs, this node is overcommitted");
});

it("says nothing if no OSD is added", () => {
  expect(newOsdWarnings({ ...host, budgetBytes: 0 }, 0)).toEqual([]);
});
