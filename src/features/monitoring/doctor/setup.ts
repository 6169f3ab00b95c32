import { type Condition, defineCondition } from "../../../health/condition.ts";
import { say, withCommand } from "../../../health/text.ts";
import { noDisksYet } from "../incidents/rules/ceph.ts";

const nodesPending = defineCondition<number>({
  code: "NODES_PENDING",
  severity: "info",
  problem: (count) => say`nodes waiting to be admitted: ${count}`,
  advice: say`list them${withCommand("listNodes")}, and admit each node${withCommand("approveNode", { name: "NAME" })}`,
});

/** What a new cluster still lacks, and Ceph does not complain of at first. `osds`: undefined while Ceph is silent. */
export function setupFindings(pending: readonly unknown[], osds: number | undefined): Condition[] {
  return [
    ...(osds === 0 ? [noDisksYet] : []),
    ...(pending.length > 0 ? [nodesPending.raise(pending.length)] : []),
  ];
}
