import { cephChecks } from "#health/ceph-checks.ts";
import type { HealthCode } from "#health/codes/topics.ts";
import { hasCode } from "#health/condition.ts";
import type { Incident } from "./contract.ts";
import { fileSystemEffect, holdsVirtualIp, servingNodes, unusableVirtualIp } from "./service-effect.ts";
import type { Situation } from "./situation.ts";

/** Files can be wrong, missing or out of reach during these incidents, although Ceph has all copies and every gateway answers. */
const doubts: readonly HealthCode[] = [
  "ADMIN_KEY_RESTORED",
  "BACKUP_RESTORE_UNFINISHED",
  "CLIENT_POOL_MISSING",
  "COPIES_DIFFER",
  "DATA_LOST",
  "DATA_UNREADABLE",
  "DISK_KEY_LOST",
  "HOME_FOLDER_MISSING",
  "JOB_FAILED",
  "LOST_IN_REBUILD",
  "MDS_DAMAGE",
  "MIRROR_SPLIT",
  "NFS_EXPORT_HIDDEN",
  "NFS_EXPORT_MISSING",
  "POOL_FULL",
  "RESTORE_INCOMPLETE",
  "REVOCATION_INCOMPLETE",
  "SHARE_MASS_CHANGE",
  "SHARE_NEAR_QUOTA",
  "SHARE_NOT_CHECKED",
  "SHARE_NOT_OFFERED",
  "SMB_CONNECTION_LIMIT",
  "SMB_READ_ONLY",
  "SMB_SETTINGS_NOT_APPLIED",
  "VIRTUAL_IP_CONFLICT",
];

/** One sentence on whether the data is safe and the shares work. Null where good news could mislead. */
export function summaryOf(situation: Situation, incidents: readonly Incident[]): string | null {
  const data = situation.data();
  if (data === null) return null;
  if (data.state === "unknown") return "The state of your data is unknown.";
  if (data.state === "blocked") return "Some reads or writes of your data are blocked.";
  if (data.state === "damaged") return "Some of your data is damaged.";
  const isInDoubt =
    hasCode([...incidents, ...situation.symptoms], ...doubts) ||
    situation.health?.checks.some(
      ({ code }) => cephChecks[code] === undefined || ["MDS_SLOW_METADATA_IO", "TOO_FEW_OSDS"].includes(code),
    ) ||
    incidents.some(({ severity, data: effect }) => severity === "error" && effect === null);
  if (isInDoubt) return null;
  const ofData = data.isSafe ? "Your data is safe" : "Some of your data has no spare copy";
  const ofShares = sharesState(situation);
  if (ofShares === null) return `${ofData}.`;
  const conjunction = (ofShares === "work") === (data.isSafe === true) ? "and" : "but";
  return `${ofData}, ${conjunction} ${shareStates[ofShares]}.`;
}

const shareStates = {
  work: "the shares work",
  bypassed: "the shares answer only under the cluster's name",
  unavailable: "some shares are unavailable",
} as const;

/** Null in a cluster without gateways for shares, and while the list of shares would contradict good news. */
function sharesState(situation: Situation): keyof typeof shareStates | null {
  const needed = situation.services.filter(({ kind }) => ["smb", "nfs", "ingress"].includes(kind));
  if (needed.every(({ kind }) => kind === "ingress")) return null;
  const { symptoms } = situation;
  const isBypassed = hasCode(symptoms, ...unusableVirtualIp);
  const isDown =
    hasCode(symptoms, "SMB_UNREACHABLE") ||
    symptoms.some(({ code, subject }) => code === "GATEWAY_UNREACHABLE" && subject.service !== "rgw") ||
    fileSystemEffect(situation).length > 0 ||
    needed.some(
      (service) => servingNodes(situation, service).length === 0 && !(isBypassed && holdsVirtualIp(service)),
    );
  if (isDown) return "unavailable";
  if (isBypassed) return "bypassed";
  return situation.hasGatewayProblem?.() ? null : "work";
}
