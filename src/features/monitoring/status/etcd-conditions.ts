import type { Condition } from "../../../api/contract/health.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import type { KnowsMembers } from "../../../node/member/member-roles.ts";
import { fault, warning } from "./condition.ts";

/** What the voters have found in their etcd and could not repair. */
export function etcdConditions(cluster: KnowsMembers): Condition[] {
  const { nodes } = cluster.document.view();
  const voters = cluster.voters();
  const findings = namedMembers(cluster).flatMap(({ id, name }) => {
    const facts = voters.includes(id) ? nodes[id]?.etcd : undefined;
    return facts === undefined ? [] : [{ name, ...facts }];
  });
  const damagedVoters = findings.filter(({ damaged }) => damaged.length > 0);
  const remedy =
    damagedVoters.length < voters.length
      ? "check that all voters are online, because the cluster then replaces the damaged copy with another voter's copy"
      : "to repair the cluster, switch the voters off and restore a backup on a fresh node with `microceph cluster restore FILE`, because no voter has an intact copy";
  const conditions = damagedVoters.map(({ name, damaged }) =>
    fault(
      "VOTER_DAMAGED",
      `the etcd of ${name} has damaged data (${damaged.join(", ")}), so cluster changes may fail; ${remedy}`,
    ),
  );
  const withoutKey = findings.flatMap(({ name, keyLost }) => (keyLost ? [name] : []));
  if (withoutKey.length === 0) return conditions;
  const text = `a signing key that the cluster created after the removal of a member is missing on ${withoutKey.join(", ")}, probably because of a rollback, so new decisions lack the signature that a removed member cannot forge; to stay safe, keep removed machines off this network`;
  return [...conditions, warning("SIGNING_KEY_LOST", text)];
}
