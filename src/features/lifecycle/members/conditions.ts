import type { MeshStatus } from "#api/contract/mesh-status.ts";
import { isMaintainedByShutdown } from "#features/cluster/shutdown/records.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { NodeContext } from "#node/node-context.ts";
import { lostSettingConditions } from "./host-settings.ts";
import { linkConditions } from "./link-conditions.ts";
import { quorumConditions } from "./quorum-conditions.ts";
import { movedDiskConditions, movedDisks } from "./reinstalled-hosts.ts";
import { revocationConditions } from "./unrotated-keys.ts";

const factsLeftOut = defineCondition<{ name: string; counts: readonly string[] }>({
  code: "FACTS_LEFT_OUT",
  severity: "warning",
  problem: ({ name, counts }) =>
    say`${name} has more disks, addresses or other items than it can report, so the other {members|nodes} do not list ${counts.join(", ")}`,
  advice: ({ name }) => say`these items still work. To see all disks, on ${name} ${run("listHostDisks")}`,
});

/** Members of which not everything is known to the others: there was no room for it. */
export function leftOutConditions(
  members: readonly { readonly name: string; readonly leftOut: Readonly<Record<string, number>> }[],
): Condition[] {
  return members.flatMap(({ name, leftOut }): Condition[] => {
    const counts = Object.entries(leftOut).map(([what, count]) => `${count} of its ${what}`);
    return counts.length === 0 ? [] : [factsLeftOut.raise({ name, counts })];
  });
}

const memberOutdated = defineCondition<MemberRef>({
  code: "MEMBER_OUTDATED",
  severity: "warning",
  problem: ({ name }) =>
    say`${name} runs a version that is too old for this cluster, so the upgraded {members|nodes} refuse it`,
  advice: ({ name }) => say`upgrade MicroCeph Mesh on ${name} by hand`,
});

const memberFailed = defineCondition<MemberRef>({
  code: "MEMBER_FAILED",
  severity: "warning",
  problem: ({ name }) => say`${name} does not answer`,
  advice: say`check its power, its network and its microcephd`,
});

const twoVoters = defineCondition({
  code: "TWO_VOTERS",
  severity: "warning",
  problem: say`the cluster has two voters, so it cannot tolerate the failure of either one until a third voter has joined`,
  advice: say`keep both voters running until then`,
});

/** Who does not answer, and what is missing before the next one may fail. */
export function memberConditions({ cluster }: NodeContext, mesh: MeshStatus): Condition[] {
  const found = mesh.members
    .filter(({ presence, outdated }) => presence === "failed" || outdated)
    .map(({ id, name, outdated }) => (outdated ? memberOutdated : memberFailed).raise({ id, name }));
  if (mesh.members.filter(({ voter }) => voter).length === 2) found.push(twoVoters.raise());
  const nodes = cluster?.document.view().nodes ?? {};
  const members = cluster === null ? [] : namedMembers(cluster);
  const moved = cluster === null ? [] : movedDiskConditions(cluster, movedDisks(cluster));
  const hasFoundDisks = (id: string): boolean => moved.some(({ subject }) => subject.member?.id === id);
  return [
    ...found,
    ...moved,
    ...linkConditions(
      mesh.members.map((member) => ({ ...member, unreached: nodes[member.id as PeerId]?.unreached ?? [] })),
    ),
    // A shutdown puts members into maintenance, and its own condition says how that ends.
    ...quorumConditions(
      mesh,
      cluster?.monitors.counts?.shortMs ?? 0,
      (handle) => cluster !== null && isMaintainedByShutdown(cluster.document, handle),
      hasFoundDisks,
    ),
    ...(cluster === null
      ? []
      : [...revocationConditions(cluster), ...lostSettingConditions(cluster, hasFoundDisks)]),
    ...leftOutConditions(members.map(({ id, name }) => ({ name, leftOut: nodes[id]?.leftOut ?? {} }))),
  ];
}
