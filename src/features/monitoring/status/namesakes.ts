import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { StatusReport } from "./contract.ts";

function namesakesOf({ members }: StatusReport, { id, name }: MemberStatus): MemberStatus[] {
  return members.filter((other) => other.name === name && other.id !== id);
}

/** What distinguishes a member from the others that have its name, as after a reinstallation; null if there are none. */
export function distinctionOf(report: StatusReport, member: MemberStatus): string | null {
  const namesakes = namesakesOf(report, member);
  if (namesakes.length === 0) return null;
  const isFormer = ({ id }: MemberStatus): boolean =>
    report.incidents.some(({ code, members }) => code === "HOST_REINSTALLED" && members?.includes(id));
  if (isFormer(member)) return "former installation";
  if (namesakes.every(isFormer)) return "new installation";
  return `known to Ceph as ${member.handle}`;
}

/** A disk names its host only by name, so it does not count for a namesake that has no OSD. */
export function diskCountOf(report: StatusReport, member: MemberStatus): number {
  if (namesakesOf(report, member).length > 0 && !member.services.includes("osd")) return 0;
  return report.disks.filter(({ location }) => location === member.name).length;
}
