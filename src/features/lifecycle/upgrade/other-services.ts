import type { RollingStep } from "#ceph/plan/rolling.ts";
import { followingKinds } from "#control/services/follow-virtual-ip.ts";
import type { MemberInstallation } from "#features/cluster/restarts/member-programs.ts";
import type { RestartedService } from "#features/cluster/restarts/rolling-restart.ts";
import type { MemberWork } from "#node/define-job.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { hostsOf, virtualIpHolders } from "#node/services/placed-report.ts";

/** This includes the move of the gateways that follow the virtual IP. */
const restartTimeoutMs = 420_000;

/**
 * The daemons that do not connect to Ceph and run binaries of an earlier package, in restart order. Ceph's maps do not
 * list them. The holder of the virtual IP comes last, so that the address moves only once.
 */
export function outdatedOtherServices(
  cluster: KnowsMembers & KnowsServices,
  installations: readonly MemberInstallation[],
): (RollingStep & { readonly member: NamedMember })[] {
  const { kinds } = cluster.deps.cephNode;
  const holders = virtualIpHolders(cluster);
  return namedMembers(cluster)
    .sort((a, b) => Number(holders.includes(a.id)) - Number(holders.includes(b.id)))
    .flatMap((member) => {
      const host = member.handle;
      const units = installations.find(({ handle }) => handle === host)?.programs?.outdated_units ?? [];
      return kinds.services
        .filter(({ type, cephx }) => cephx === null && units.some((unit) => kinds.typeOfUnit(unit) === type))
        .map(({ type }) => ({ type, id: host, host, running: "earlier", installed: "current", member }));
    });
}

/** The types of the gateways that follow the virtual IP. */
export function followerTypes({ deps, document }: KnowsMembers & KnowsServices): string[] {
  return followingKinds(deps.cephNode.kinds, document.view().services).map(({ type }) => type);
}

/**
 * Restarts the daemons of `outdatedOtherServices` one at a time, and then the `gateways` that have not moved with the
 * virtual IP meanwhile. A move has already started a gateway from the installed version. Returns the names of all.
 */
export async function restartOtherServices(
  members: readonly MemberInstallation[],
  gateways: readonly RollingStep[],
  restartGateway: (percent: number, gateway: RollingStep) => Promise<void>,
  { cluster, signal, report }: MemberWork,
): Promise<string[]> {
  const { kinds } = cluster.deps.cephNode;
  const restarted = gateways.map(({ type, id }) => `${type}.${id}`);
  for (const { type, host, member } of outdatedOtherServices(cluster, members)) {
    report(90, `restarting the ${kinds.service(type).title} on ${member.name}`);
    const request = requestFor("restartService", { service: type as RestartedService });
    await runJobOn(cluster, member.id, request, { deadlineMs: restartTimeoutMs, signal }, (step) =>
      report(90, `${member.name}: ${step}`),
    );
    restarted.push(`${type}.${host}`);
  }
  for (const gateway of gateways) {
    const hosts = hostsOf(cluster, kinds.service(gateway.type));
    if (namedMembers(cluster).some(({ id, handle }) => handle === gateway.host && hosts.includes(id)))
      await restartGateway(95, gateway);
  }
  return restarted;
}
