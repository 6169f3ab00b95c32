import { isHung } from "#health/osd-faults.ts";
import { namedMembers } from "../cluster-report.ts";
import type { KnowsMembers } from "../member-roles.ts";

/** The OSDs that have a hung disk according to their hosts. The report of a silent member may be outdated. */
export function hungOsds(member: KnowsMembers): number[] {
  const { nodes } = member.document.view();
  return namedMembers(member)
    .flatMap(({ id, alive }) => (alive ? (nodes[id]?.osds ?? []) : []))
    .flatMap(({ osd, fault }) => (isHung(fault) ? osd : []));
}
