import { expect, it } from "vitest";
import { plain } from "#cli/render/paint.ts";
import type { NodeMemory } from "#features/cluster/memory/contract.ts";
import { memoryText } from "#features/cluster/memory/memory-text.ts";

const gib = 2 ** 30;
const overcommitted: NodeMemory = {
  node: "n1",
  online: false,
  configuredBytes: 6 * gib,
  memory: {
    totalBytes: 8 * gib,
    limitedByCgroup: true,
    budgetBytes: 6 * gib,
    plannedBytes: 10 * gib,
    minimumBytes: 10 * gib,
    recommendedBytes: 10 * gib,
    state: "overcommitted",
    daemons: [{ type: "osd", count: 2, bytes: 4 * gib, source: "operator" }],
  },
};

it("shows why a node is overcommitted, and that its figures may be old", () => {
  const text = memoryText([overcommitted], plain);
  expect(text).toMatch(/n1 +8\.00 GiB \(cgroup\) +6\.00 GiB \(set\) +10\.00 GiB +overcommitted/);
  expect(text).toMatch(/2 x osd +4\.00 GiB +set in Ceph's configuration/);
  expect(text).toContain("n1 is offline");
  expect(text).toContain("Raise its budget, lower the memory targets in Ceph's configuration, or move");
});

it("shows a member without a report as unknown", () => {
  const text = memoryText([{ node: "n2", online: true, configuredBytes: null, memory: null }], plain);
  expect(text).toMatch(/n2 +- +- +- +unknown/);
});
