import type { Incident } from "#features/monitoring/incidents/contract.ts";

/** The codes that one incident can go through without a change of severity. Every other code has the stage 2. */
const stages: Readonly<Record<string, number>> = {
  DISK_FAILING: 1,
  DISK_DAMAGED_DATA: 1,
  DAEMON_DOWN: 1,
  FULL_SOON: 1,
  OSD_BACKFILLFULL: 3,
  OSD_FULL: 3,
};
const stageCount = 3;

/** What a daemon's restart causes while it lasts. */
const restartCodes =
  /^(?:OSD_DOWN|MON_DOWN|MGR_DOWN|SERVICE_DOWN|SMB_UNREACHABLE|FS_DEGRADED|MIRROR_STALE|MDS_INSUFFICIENT_STANDBY)$/;

/** Level 0 is never reported. A higher level than the reported one means that the incident has worsened. */
export function levelOf({ code, severity, planned, data }: Incident): number {
  if (planned || severity === "info") return 0;
  // Ceph catches up after every maintenance and every repair, and needs nobody for that.
  if (code === "RECOVERING" && severity === "warning") return 0;
  const gravity = Number(severity === "error") + Number(isDataAffected(data));
  return gravity * stageCount + (stages[code] ?? 2);
}

/** True if a rolling restart, as in an upgrade, would explain the incident. Such a restart keeps all data available. */
export function followsFromRestart({ code, data }: Incident): boolean {
  return restartCodes.test(code) && !isDataAffected(data);
}

function isDataAffected(data: Incident["data"]): boolean {
  return data?.state === "blocked" || data?.state === "damaged";
}
