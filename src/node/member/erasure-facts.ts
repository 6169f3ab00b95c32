import type { ErasureFacts } from "../../ceph/placement/erasure.ts";
import { publishedFault } from "../../health/older-members.ts";
import { isDiskFailure } from "../../health/osd-faults.ts";
import { namedMembers, osdsOf } from "./cluster-report.ts";
import { hungOsds } from "./hung-osds.ts";
import { inMaintenance } from "./maintained-osds.ts";
import type { KnowsMembers } from "./member-roles.ts";

/** The members' reports that bear on erasing an OSD. A silent host proves nothing about its disks. */
export function erasureFacts(member: KnowsMembers, osd: number): ErasureFacts {
  // A purged OSD with the same number may still be listed, so every report must agree.
  const reports = namedMembers(member).flatMap(({ id, alive }) =>
    osdsOf(member, id).flatMap((facts) => (facts.osd === osd ? { alive, ...publishedFault(facts) } : [])),
  );
  return {
    hasFailed:
      reports.length > 0 &&
      reports.every(({ alive, fault, reason }) => alive && isDiskFailure(fault, reason ?? "")),
    alsoDown: [...hungOsds(member), ...inMaintenance(member).osds],
  };
}
