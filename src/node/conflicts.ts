import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, say, type Text, worded } from "#health/text.ts";
import type { AdmissionPlan, Conflict } from "#mesh/membership/admission-facts.ts";

const problem = ({ detail }: Conflict): Text => say`${detail}`;

const conflictKinds = {
  "other-cluster": defineCondition<Conflict>({
    code: "OTHER_CLUSTER",
    severity: "warning",
    problem,
    advice: say`clusters never merge, so separate their networks, or reset the nodes of a cluster that was created by mistake`,
  }),
  "two-clusters": defineCondition<Conflict>({
    code: "TWO_CLUSTERS",
    severity: "warning",
    problem,
    advice: say`to choose one, ${mayRun("chooseCluster")} on the node that sees them`,
  }),
  "lost-membership": defineCondition<Conflict>({
    code: "LOST_MEMBERSHIP",
    severity: "warning",
    problem,
    advice: say`if the node has lost its state, remove that {member|node} from the cluster, and add the machine as a new node`,
  }),
  "removed-node": defineCondition<Conflict>({
    code: "REMOVED_NODE",
    severity: "warning",
    subject: ({ node }) =>
      node === undefined ? {} : { member: { id: node.id, name: node.name }, address: node.address },
    problem,
    advice: say`to clear this warning, ${mayRun("resetNode", { keepDisks: false })} on that node, or switch that node off`,
  }),
} satisfies Record<Conflict["kind"], unknown>;

const denied = defineCondition<AdmissionPlan["pending"][number]>({
  code: "DENIED_NODE",
  severity: "warning",
  isDeliberate: true,
  problem: ({ id, name, address }) =>
    say`${name}${worded(say` (${id})`, say``)} at ${address} was denied admission`,
  advice: ({ id, name, fingerprint, windowOpen }) =>
    say`to admit it, ${mayRun("admitDenied", { id, name, fingerprint, windowOpen })}`,
});

/**
 * The health conditions for conflicts between this cluster and the nodes that it has discovered. Each node that was
 * denied admission also gets a condition, which tells the operator that the node is still on the network.
 */
export function conflictConditions(
  conflicts: readonly Conflict[],
  pending: AdmissionPlan["pending"] = [],
): Condition[] {
  return [
    ...conflicts.map((conflict) => conflictKinds[conflict.kind].raise(conflict)),
    ...pending.filter(({ stage }) => stage === "denied").map(denied.raise),
  ];
}

/** A conflict as the mesh status lists it. */
export function conflictRow({ code, text }: Condition): MeshStatus["conflicts"][number] {
  return { kind: code.toLowerCase().replaceAll("_", "-"), detail: text };
}
