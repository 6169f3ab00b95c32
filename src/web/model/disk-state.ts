import type { DiskHealth, Incident, OtherDiskHealth } from "#features/monitoring/incidents/contract.ts";

export type State = readonly [text: string, tone: "ok" | "warning" | "error" | "info" | "neutral"];

const byIncident: Readonly<Record<string, State>> = {
  DISK_FAILED: ["Failed", "error"],
  DISK_MISSING: ["Missing", "error"],
  DISK_HUNG: ["Not answering", "error"],
  DISK_DAMAGED_DATA: ["Damaged data", "error"],
  DISK_FAILING: ["Failing", "warning"],
  DISK_DELAYED: ["Slow", "warning"],
  OSD_STOPPED: ["Stopped", "neutral"],
};

/** `addingOn` names the nodes on which a job is adding a disk. Such a disk is down until the job ends. */
export function diskState(
  { osd, node, up, leaving, reason, devices }: DiskHealth,
  incidents: readonly Pick<Incident, "id" | "code" | "absorbs">[],
  addingOn: readonly string[],
): State {
  if (leaving) return ["Leaving", "info"];
  const incident = incidents.find(({ id, absorbs }) => [id, ...absorbs].includes(`osd:${osd}`));
  const known = byIncident[incident?.code ?? ""];
  if (known !== undefined) return known;
  if (up !== true && addingOn.includes(node) && reason === null) return ["Being added", "info"];
  if (up === null) return ["Unknown", "neutral"];
  if (!up) return ["Offline", "error"];
  if (devices.some(({ signs }) => signs.length > 0)) return ["Failing", "warning"];
  if (reason !== null || incident !== undefined) return ["Needs attention", "warning"];
  const isUnknown = devices.some(({ has_smart }) => has_smart === false);
  return isUnknown ? ["Working, health unknown", "neutral"] : ["Working", "ok"];
}

export function otherDiskState({ signs, has_smart }: OtherDiskHealth): State {
  if (signs.length > 0) return ["Failing", "warning"];
  return has_smart ? ["No signs of failure", "ok"] : ["Unknown", "neutral"];
}
