import type { Condition } from "../../../api/contract/health.ts";
import { knowsNewerKeys, newerKeyVersions } from "../../../ceph/plan/rolling.ts";
import { gatewayFault, supportProblem, untestedNote } from "../../../version/program-support.ts";
import type { MemberPrograms } from "../../cluster/restarts/member-programs.ts";
import { info, warning } from "../../monitoring/status/condition.ts";

/** Reports installed versions that are past their support, are known to lose data, or are untested. */
export function versionConditions(members: readonly MemberPrograms[], nowMs: number): Condition[] {
  const today = new Date(nowMs).toISOString().slice(0, 10);
  return [
    ...grouped("VERSION_UNSUPPORTED", members, ({ ceph }) => supportProblem("ceph", ceph, today)),
    ...grouped("VERSION_UNSUPPORTED", members, ({ etcd }) => supportProblem("etcd", etcd, today)),
    ...grouped("VERSION_UNTESTED", members, ({ ceph }) => untestedNote(ceph)),
  ];
}

/** Reports known faults of the Ceph version on the members that run an S3 gateway. */
export function gatewayFaultConditions(gatewayHosts: readonly MemberPrograms[]): Condition[] {
  return grouped("VERSION_FAULT", gatewayHosts, ({ ceph }) => gatewayFault(ceph));
}

/** Returns one notice for each distinct problem, and names the members unless all have it. */
function grouped(
  code: string,
  members: readonly MemberPrograms[],
  problemOf: (member: MemberPrograms) => string | undefined,
): Condition[] {
  return [...Map.groupBy(members, problemOf)].flatMap(([problem, affected]) => {
    if (problem === undefined) return [];
    const names = affected.map(({ name }) => name).sort();
    return [
      info(
        code,
        affected.length === members.length ? problem : `${problem} This affects ${names.join(", ")}.`,
      ),
    ];
  });
}

/** For a cluster with keys of the newer kind: members whose Ceph cannot read them. */
export function tooOldConditions(members: readonly MemberPrograms[]): Condition[] {
  return members
    .filter(({ ceph }) => ceph !== "" && !knowsNewerKeys(ceph))
    .map(({ name, ceph }) =>
      warning(
        "CEPH_TOO_OLD",
        `${name} has Ceph ${ceph}, which cannot read this cluster's keys. The monitors appear unreachable from that member, and its daemons cannot start. Install ${newerKeyVersions} there.`,
      ),
    );
}
