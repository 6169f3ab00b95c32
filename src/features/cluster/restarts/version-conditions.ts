import { knowsNewerKeys, newerKeyVersions } from "#ceph/plan/rolling.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { gatewayFault, supportProblem, untestedNote } from "#version/program-support.ts";
import type { MemberPrograms } from "./member-programs.ts";

/** `only` names the affected members, unless all are affected. */
interface VersionNote {
  readonly note: string;
  readonly only: readonly string[] | null;
}

const notice = {
  severity: "info",
  problem: ({ note, only }: VersionNote) =>
    say`${note}${only === null ? "" : ` This affects ${only.join(", ")}.`}`,
} as const;
const unsupported = defineCondition({ code: "VERSION_UNSUPPORTED", ...notice });
const untested = defineCondition({ code: "VERSION_UNTESTED", ...notice });
const faulty = defineCondition({ code: "VERSION_FAULT", ...notice });

const cephTooOld = defineCondition<MemberPrograms>({
  code: "CEPH_TOO_OLD",
  severity: "warning",
  problem: ({ name, ceph }) =>
    say`${name} has Ceph ${ceph}, which cannot read this cluster's keys. The monitors appear unreachable from that {member|node}, and its {daemons|services} cannot start`,
  advice: say`Install ${newerKeyVersions} there.`,
});

/** Reports installed versions that are past their support, are known to lose data, or are untested. */
export function versionConditions(members: readonly MemberPrograms[], nowMs: number): Condition[] {
  const today = new Date(nowMs).toISOString().slice(0, 10);
  return [
    ...grouped(unsupported, members, ({ ceph }) => supportProblem("ceph", ceph, today)),
    ...grouped(unsupported, members, ({ etcd }) => supportProblem("etcd", etcd, today)),
    ...grouped(untested, members, ({ ceph }) => untestedNote(ceph)),
  ];
}

/** Reports known faults of the Ceph version on the members that run an S3 gateway. */
export function gatewayFaultConditions(gatewayHosts: readonly MemberPrograms[]): Condition[] {
  return grouped(faulty, gatewayHosts, ({ ceph }) => gatewayFault(ceph));
}

/** Returns one notice for each distinct problem, and names the members unless all have it. */
function grouped(
  kind: typeof unsupported,
  members: readonly MemberPrograms[],
  problemOf: (member: MemberPrograms) => string | undefined,
): Condition[] {
  return [...Map.groupBy(members, problemOf)].flatMap(([problem, affected]) => {
    if (problem === undefined) return [];
    const names = affected.map(({ name }) => name).sort();
    return kind.raise({ note: problem, only: affected.length === members.length ? null : names });
  });
}

/** For a cluster with keys of the newer kind: members whose Ceph cannot read them. */
export function tooOldConditions(members: readonly MemberPrograms[]): Condition[] {
  return members.filter(({ ceph }) => ceph !== "" && !knowsNewerKeys(ceph)).map(cephTooOld.raise);
}
