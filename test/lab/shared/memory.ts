import { expect, it } from "vitest";
import type { NodeMemory } from "#features/cluster/memory/contract.ts";
import { shownLines, typeLines } from "../support/manual.ts";
import { targetInEffect } from "../support/memory-targets.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

const mib = 2 ** 20;

export function gate(shared: SharedCluster): void {
  it("lowers another member's targets to its budget, except the OSD's, which the lab has set", async () => {
    const { lab } = shared;
    const { memory } = await shared.json<NodeMemory>("n1", "memory", "set", "3G", "--target", "n2");
    try {
      const groupOf = (type: string) => memory?.daemons.find((group) => group.type === type);
      expect(memory?.plannedBytes).toBeLessThanOrEqual(3072 * mib);
      expect(groupOf("osd")).toMatchObject({ bytes: 896 * mib, source: "operator" });
      expect(groupOf("mon")?.source).toMatch(/^(budget|pending)$/);
      await lab.waitFor(
        "n3 to list the budget of n2",
        async () => {
          const nodes = await shared.json<NodeMemory[]>("n3", "memory");
          return nodes.find(({ node }) => node === "n2")?.memory?.budgetBytes === 3072 * mib;
        },
        { deadlineMs: 30_000 },
      );
      expect(await targetInEffect(lab, "n2", "mds", "n2")).toBe(groupOf("mds")?.bytes);
    } finally {
      await shared.cluster.run("n1", "memory", "reset", "--target", "n2");
    }
  });

  it("runs the commands of the manual's page on memory", async () => {
    const typed = { "microceph memory set 6G --target n1": { as: "microceph memory set 3G --target n1" } };
    expect(await typeLines(shared.lab, shownLines("memory.md"), typed)).toEqual([]);
  });
}
