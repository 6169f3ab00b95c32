import { z } from "zod";
import type { ErasureFacts } from "#ceph/placement/erasure.ts";
import { kinds, osdPurgeBody } from "#control/decisions.ts";
import { isDiskFailure, publishedFault } from "#health/osd-faults.ts";
import { namedMembers, osdHosts, osdsOf } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { openPermits } from "./entries.ts";
import { knownAbsences } from "./facts.ts";

const purgeResult = z.object({ epoch: z.int() });

/** The members' reports that bear on erasing an OSD. A silent host proves nothing about its disks. */
export function erasureFacts(member: KnowsMembers, osd: number): ErasureFacts {
  const owners = osdHosts(member);
  // A purged OSD with the same number may still be listed, so every report must agree.
  const reports = namedMembers(member).flatMap(({ id, alive }) =>
    osdsOf(member, id, owners).flatMap((facts) =>
      facts.osd === osd ? { alive, ...publishedFault(facts) } : [],
    ),
  );
  const { absences } = knownAbsences(member);
  const maintenances = absences.filter(({ scope, kind }) => scope.kind === "host" && kind === "reservation");
  const maintained = maintenances.flatMap(({ osds }) => osds);
  const others = [
    ...absences.flatMap((one) => (maintenances.includes(one) ? [] : one.osds)),
    ...earlierPurges(member, osd),
  ];
  return {
    hasFailed: reports.length > 0 && reports.every((report) => report.alive && isDiskFailure(report)),
    erasedInEpoch: reports.length === 0 ? lastErasure(member, osd) : undefined,
    isRestarting: openPermits(member).some(
      ({ member: runner, scope, entry }) =>
        runner !== null && entry.handed && scope.kind === "osd" && scope.osd === osd,
    ),
    alsoDown: [...maintained, ...others],
    inMaintenance: maintained.filter((id) => !others.includes(id)),
  };
}

/** For an OSD that no member reports, as after a replacement that has failed halfway. Version 0.3.0 recorded no epoch. */
function lastErasure(member: KnowsMembers, osd: number): number | undefined {
  if (!namedMembers(member).every(({ alive }) => alive)) return undefined;
  const last = member.journal
    .entries()
    .filter(({ kind, state }) => kind === kinds.osdPurge && state === "done")
    .findLast(({ body }) => osdPurgeBody.safeParse(body).data?.osd === osd);
  return purgeResult.safeParse(last?.result).data?.epoch;
}

/** The OSDs whose purge was decided first. They count before they hold a permit, and in formats without permits. */
function earlierPurges({ journal }: KnowsMembers, osd: number): number[] {
  const osds: number[] = journal
    .entries()
    .filter(({ kind, state }) => kind === kinds.osdPurge && state === "open")
    .map(({ body }) => osdPurgeBody.parse(body).osd);
  return osds.includes(osd) ? osds.slice(0, osds.indexOf(osd)) : osds;
}
