import {
  type BudgetedDaemon,
  type DaemonGroup,
  type MemoryPlan,
  tunableOf,
} from "#ceph/plan/memory-budget.ts";
import type { MemoryFacts } from "#state/document/cluster-document.ts";
import type { FactKind } from "#state/document/fact-kind.ts";
import { coreFacts, factLimits } from "#state/document/node-facts.ts";
import type { HostMemory } from "./host-memory.ts";

export const budgetFact: FactKind<MemoryFacts> = {
  key: "memory",
  schema: coreFacts.shape.memory,
  // Each restart of a monitor in a crash loop briefly makes its target `pending`, which would make the facts flap.
  resolve: (budget, { failing }, published) =>
    failing?.includes("mon") && budget.daemons.some(({ source }) => source === "pending")
      ? published
      : budget,
};

/** What a member publishes about its plan. Daemons with the same type, size and source form one group. */
export function memoryFacts(
  host: HostMemory,
  budgetBytes: number,
  daemons: readonly (BudgetedDaemon & { readonly pendingAtBytes?: number | undefined })[],
  { targets, plannedBytes, minimumBytes, recommendedBytes }: MemoryPlan,
): MemoryFacts {
  const groups = new Map<string, DaemonGroup>();
  for (const [index, daemon] of daemons.entries()) {
    const bytes = daemon.pendingAtBytes ?? targets[index] ?? 0;
    const source = daemon.pendingAtBytes === undefined ? sourceOf(daemon, bytes) : "pending";
    const key = `${daemon.type} ${bytes} ${source}`;
    groups.set(key, { type: daemon.type, count: (groups.get(key)?.count ?? 0) + 1, bytes, source });
  }
  const published = [...groups.values()].slice(0, factLimits.memoryGroups);
  return { ...host, budgetBytes, plannedBytes, minimumBytes, recommendedBytes, daemons: published };
}

function sourceOf({ type, fixedBytes }: BudgetedDaemon, bytes: number): string {
  const tunable = tunableOf(type);
  if (tunable === undefined) return "estimate";
  if (fixedBytes !== undefined) return "operator";
  return bytes === tunable.cephDefault ? "default" : "budget";
}
