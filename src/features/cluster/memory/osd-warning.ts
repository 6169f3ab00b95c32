import { type BudgetedDaemon, daemonsOf, type MemoryPlan, planMemory } from "#ceph/plan/memory-budget.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import type { MemoryFacts } from "#state/document/cluster-document.ts";

/** What `disk add` says if further OSDs leave a host short of memory. The first warning comes while they still fit. */
export function newOsdWarnings(facts: Pick<MemoryFacts, "budgetBytes" | "daemons">, count: number): string[] {
  const daemons = daemonsOf(facts);
  const osds = daemons.filter(({ type }) => type === "osd");
  // A value that the operator has set for all present OSDs probably applies to the new OSDs too.
  const isUniform = new Set(osds.map(({ fixedBytes }) => fixedBytes)).size === 1;
  const osd: BudgetedDaemon = { type: "osd", fixedBytes: isUniform ? osds[0]?.fixedBytes : undefined };
  const planWith = (more: number): MemoryPlan =>
    planMemory(facts.budgetBytes, [...daemons, ...Array.from({ length: more }, () => osd)]);
  const plan = planWith(count);
  if (count === 0 || plan.state === "ok") return [];

  const subject = `with ${counted(osds.length + count, "OSD")}, this node`;
  const budget = formatBytes(facts.budgetBytes);
  if (plan.state === "overcommitted") {
    return [
      `${subject} is overcommitted: its daemons need at least ${formatBytes(plan.minimumBytes)} of memory, but its budget is ${budget}. The kernel might kill daemons under load. Run \`microceph memory\` for details.`,
    ];
  }
  const outlook =
    planWith(count + 1).state === "overcommitted"
      ? " The node does not have enough memory for another OSD."
      : "";
  return [
    `${subject} is short of memory: ${formatBytes(plan.recommendedBytes)} is recommended, but its budget is ${budget}, so Ceph's caches are small.${outlook} Run \`microceph memory\` for details.`,
  ];
}
