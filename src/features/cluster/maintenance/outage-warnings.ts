import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { outageWarnings, placedServices } from "#features/cluster/services/redundancy.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import { isMaintained } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { isStoppedVoter } from "#node/member/voting/stopped-voters.ts";

/** They count as off, because they may stop at any moment. */
function othersInMaintenance(cluster: KnowsMembers, { id }: NamedMember): NamedMember[] {
  return namedMembers(cluster).filter((one) => one.id !== id && isMaintained(cluster, one.handle));
}

/** The names of the members that are off, or may be, while this one is. */
export function absentWith(cluster: KnowsMembers, member: NamedMember): string[] {
  const offline = namedMembers(cluster).filter(({ alive }) => !alive);
  return [member, ...othersInMaintenance(cluster, member), ...offline].map(({ name }) => name);
}

/** What is at stake while the member is off. */
export function maintenanceWarnings(cluster: MemberContext, member: NamedMember): string[] {
  const { id, handle, name } = member;
  const { journal } = cluster;
  const others = othersInMaintenance(cluster, member);
  const without = `without ${[member, ...others].map(({ name }) => name).join(" and ")}`;
  const monitors = decidedMonitors(journal.entries());
  const warnings: string[] = [];
  const away = new Set<string>([handle, ...others.map((other) => other.handle)]);
  const left = [...monitors].filter((one) => !away.has(one)).length;
  if (monitors.has(handle as never) && left * 2 <= monitors.size) {
    warnings.push(`${without}, the monitors have no quorum: Ceph stops serving data while the node is down`);
  }
  const voters = cluster.voters();
  const votersLeft = voters.filter(
    (peer) => peer !== id && !isStoppedVoter(cluster, peer) && !others.some((other) => other.id === peer),
  );
  if (voters.includes(id) && votersLeft.length * 2 <= voters.length) {
    warnings.push(
      `${without}, the voters have no quorum: the cluster cannot make changes while the node is down`,
    );
  }
  if (journal.members().size === 2) {
    warnings.push(
      "the cluster has two members, so data written during the maintenance is stored only on the other member",
    );
  }
  return [...warnings, ...outageWarnings(placedServices(cluster), absentWith(cluster, member), name)];
}
