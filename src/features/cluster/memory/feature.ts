import { notInitialized } from "#api/not-initialized.ts";
import { memoryState } from "#ceph/plan/memory-budget.ts";
import type { Call } from "#node/call.ts";
import type { Feature } from "#node/feature.ts";
import { memberById, namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { MemoryFacts } from "#state/document/cluster-document.ts";
import { budgetSetting, checkBudget, configuredBudget } from "./budget-setting.ts";
import { memoryEndpoints, type NodeMemory } from "./contract.ts";
import { budgetFact } from "./memory-facts.ts";
import { MemoryReconciler } from "./memory-reconciler.ts";

function withState(facts: MemoryFacts): NodeMemory["memory"] {
  return { ...facts, state: memoryState(facts) };
}

function listMemory(cluster: KnowsMembers): NodeMemory[] {
  const { nodes, settings } = cluster.document.view();
  return namedMembers(cluster).map(({ id, name, handle, alive }) => {
    const facts = nodes[id]?.memory;
    return {
      node: name,
      online: alive,
      configuredBytes: configuredBudget(settings, handle),
      memory: facts === undefined ? null : withState(facts),
    };
  });
}

/** Stores this node's budget and applies it. Null restores the automatic budget. Throws SETTING_REFUSED. */
async function changeBudget(bytes: number | null, { cluster, daemon, signal }: Call): Promise<NodeMemory> {
  const node = memberById(cluster, cluster.self)?.name ?? daemon.settings.name;
  const reconcile = async (): Promise<MemoryFacts> => {
    const facts = await daemon.resident(MemoryReconciler).reconcile();
    if (facts === null) throw notInitialized();
    return facts;
  };
  if (bytes !== null) checkBudget(node, bytes, await reconcile());
  signal.throwIfAborted();
  cluster.document.setSetting(budgetSetting(cluster.handle), bytes === null ? null : String(bytes));
  const facts = await reconcile();
  await cluster.reconcilers.settleFacts();
  return { node, online: true, configuredBytes: bytes, memory: withState(facts) };
}

/** Each member divides its memory among the daemons that it runs. */
export const feature: Feature<typeof memoryEndpoints> = {
  endpoints: memoryEndpoints,
  keptFacts: [budgetFact],
  resident: MemoryReconciler,
  handlers: {
    memory: (_, { cluster }) => listMemory(cluster),
    setMemoryBudget: ({ bytes }, call) => changeBudget(bytes, call),
    resetMemoryBudget: (_, call) => changeBudget(null, call),
  },
};
