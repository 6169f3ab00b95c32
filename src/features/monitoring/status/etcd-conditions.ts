import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, say, withCommand } from "#health/text.ts";
import { memberById, namedMembers, namesByHandle } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";

const voterDamaged = defineCondition<{ name: string; damaged: readonly string[]; hasIntactCopy: boolean }>({
  code: "VOTER_DAMAGED",
  severity: "error",
  healthCheck: "a voter has damaged data that it cannot repair",
  problem: ({ name, damaged }) =>
    say`the etcd of ${name} has damaged data (${damaged.join(", ")}), so cluster changes may fail`,
  advice: ({ hasIntactCopy }) =>
    hasIntactCopy
      ? say`check that all voters are online, because the cluster then replaces the damaged copy with another voter's copy`
      : say`to repair the cluster, switch the voters off and restore a backup on a fresh node${withCommand("restoreState")}, because no voter has an intact copy`,
});

const signingKeyLost = defineCondition<readonly string[]>({
  code: "SIGNING_KEY_LOST",
  severity: "warning",
  problem: (names) =>
    say`a signing key that the cluster created after the removal of a {member|node} is missing on ${names.join(", ")}, probably because of a rollback, so new decisions lack the signature that a removed {member|node} cannot forge`,
  advice: say`to stay safe, keep removed machines off this network`,
});

const voterChangeStuck = defineCondition<{ name: string; isRemoval: boolean; error: string; leader: string }>(
  {
    code: "VOTER_CHANGE_STUCK",
    severity: "warning",
    problem: ({ name, isRemoval, error }) =>
      isRemoval
        ? say`the cluster keeps failing to remove the voter role of ${name}: ${error}`
        : say`the cluster keeps failing to make ${name} a voter: ${error}`,
    advice: ({ name, leader }) =>
      say`check the system disks of ${name} and of the voters, and the network between them. The cluster retries at growing intervals. To retry at once, restart microcephd on ${leader}${recommend("restartDaemon")}`,
  },
);

/** Only the present leader's facts count, because a former leader may have gone offline with outdated facts. */
export function voterChangeConditions(cluster: KnowsMembers, holder: string | null): Condition[] {
  const leader = memberById(cluster, holder);
  const stuck = leader && cluster.document.view().nodes[leader.id]?.stuckVoterChange;
  if (leader === undefined || stuck === undefined) return [];
  const name = namesByHandle(cluster).get(stuck.handle) ?? stuck.handle;
  return [voterChangeStuck.raise({ ...stuck, name, leader: leader.name })];
}

/** What the voters have found in their etcd and could not repair. */
export function etcdConditions(cluster: KnowsMembers): Condition[] {
  const { nodes } = cluster.document.view();
  const voters = cluster.voters();
  const findings = namedMembers(cluster).flatMap(({ id, name }) => {
    const facts = voters.includes(id) ? nodes[id]?.etcd : undefined;
    return facts === undefined ? [] : [{ name, ...facts }];
  });
  const damagedVoters = findings.filter(({ damaged }) => damaged.length > 0);
  const hasIntactCopy = damagedVoters.length < voters.length;
  const conditions = damagedVoters.map(({ name, damaged }) =>
    voterDamaged.raise({ name, damaged, hasIntactCopy }),
  );
  const withoutKey = findings.flatMap(({ name, keyLost }) => (keyLost ? [name] : []));
  return withoutKey.length === 0 ? conditions : [...conditions, signingKeyLost.raise(withoutKey)];
}
