import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { Incident } from "./contract.ts";

interface Reported {
  readonly incidents: readonly Incident[];
  readonly members: readonly Pick<MemberStatus, "presence">[];
}

/** The incidents, except for an answer of Ceph that is merely late while all members are online. */
export function confirmedIncidents({ incidents, members }: Reported): readonly Incident[] {
  const isEverybodyPresent = members.every(({ presence }) => presence === "alive");
  return isEverybodyPresent ? incidents.filter((one) => !isOnlyOverdue(one)) : incidents;
}

/** True if a late answer of Ceph is the only sign of a fault. The health is then unknown, rather than bad. */
export function isOnlySlow(report: Reported): boolean {
  return report.incidents.length > 0 && confirmedIncidents(report).length === 0;
}

/**
 * The daemon reports NO_ANSWER as soon as one request to Ceph is three seconds late, which a busy host causes too. A real
 * failure adds the symptom MONITORS_SILENT after four unanswered requests, or the evidence that a monitor has exited.
 */
function isOnlyOverdue({ code, symptoms, evidence }: Incident): boolean {
  return code === "MONITORS_SILENT" && evidence.length === 0 && symptoms.every((one) => one === "NO_ANSWER");
}
