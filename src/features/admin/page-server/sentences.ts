import { counted } from "#cli/render/words.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { confirmedIncidents, isOnlySlow } from "#features/monitoring/incidents/overdue.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import type { PoolCapacity } from "#features/storage/capacity/contract.ts";
import { listed } from "#features/storage/capacity/words.ts";

export interface Verdict {
  readonly tone: "ok" | "info" | "warning" | "error" | "unknown";
  /** One or two words, for the browser's tab. */
  readonly label: string;
  readonly sentence: string;
  readonly more: readonly string[];
  /** The sentence is the title of the first incident. */
  readonly incidents?: readonly Incident[];
}

/**
 * The cluster's health in one sentence: "healthy" only when neither Ceph nor the mesh knows of a fault. `addingOn` names
 * the nodes on which a job is adding a disk.
 */
export function verdictOf(status: StatusReport, addingOn: readonly string[] = []): Verdict {
  const { cluster, health, self, members } = status;
  if (cluster === null || self.state !== "member") {
    return {
      tone: "warning",
      label: "No cluster",
      sentence: `${self.name} does not belong to a cluster yet.`,
      more: self.waitingFor === null ? [] : [self.waitingFor],
    };
  }
  const isEverybodyPresent = members.every(({ presence }) => presence === "alive");
  const incidents = confirmedIncidents(status);
  if (isOnlySlow(status)) {
    return {
      tone: "info",
      label: "Checking",
      sentence: `Health is unknown for the moment, because the storage is slow to answer ${self.name}.`,
      more: [
        "This can happen while a node is busy. If it lasts for about a minute, this page reports a problem.",
      ],
    };
  }
  if (addingOn.length > 0 && isEverybodyPresent && incidents.every((one) => isPartOfAdding(one, addingOn))) {
    return {
      tone: "info",
      label: "Adding a disk",
      sentence: `A disk is being added in ${listed(addingOn)}.`,
      more: [],
    };
  }
  const [first] = incidents;
  if (first?.code === "HEALTH_UNKNOWN")
    return { tone: "info", label: "Checking", sentence: first.plain.title, more: [] };
  if (first !== undefined && incidents.every((one) => isPartOfRollout(one, status))) {
    const notices = incidents.map((one): Incident => ({ ...one, severity: "info" }));
    return { tone: "info", label: "In maintenance", sentence: first.title, more: [], incidents: notices };
  }
  if (first !== undefined) {
    const tone = first.severity === "error" ? "error" : "warning";
    return {
      tone,
      label: stateLabels[first.code] ?? toneLabels[tone],
      sentence: first.title,
      more: [],
      incidents,
    };
  }
  const doubt = doubtOf(status);
  if (doubt !== null) return { tone: "warning", label: toneLabels.warning, sentence: doubt, more: [] };
  const parts = `${counted(members.length, "node")} and ${counted(health?.osds.up ?? 0, "disk")}`;
  return {
    tone: "ok",
    label: "Healthy",
    sentence: `The cluster is healthy: ${parts} are working.`,
    more: [],
  };
}

/** For a page whose node does not answer. */
export function unknownVerdict(reason: string): Verdict {
  return {
    tone: "unknown",
    label: "Unknown",
    sentence: `Health is unknown: ${reason}.`,
    more: ["The cluster itself might still be working. This page keeps trying to reconnect."],
  };
}

const toneLabels = { warning: "Needs attention", error: "Problem" } as const;
const stateLabels: Readonly<Record<string, string>> = {
  NO_DISKS: "No disks",
  IN_MAINTENANCE: "In maintenance",
  CLUSTER_SHUT_DOWN: "Shut down",
  CLUSTER_STARTING: "Starting",
};

/** Ceph counts a new OSD as down until it has started. That is no fault as long as no data is affected. */
function isPartOfAdding({ code, nodes, data }: Incident, addingOn: readonly string[]): boolean {
  if (code === "NO_DISKS") return true;
  const isDataSafe = data === null || data.state === "safe";
  return code === "OSD_DOWN" && isDataSafe && nodes.every((node) => addingOn.includes(node));
}

/** The maintenance of a host that the cluster updates or reboots. It has no command, because it ends by itself. */
function isPartOfRollout(
  { code, planned, severity, action }: Incident,
  { conditions }: StatusReport,
): boolean {
  const needsNobody = code === "IN_MAINTENANCE" && planned && severity !== "error" && action.command === null;
  return needsNobody && conditions.some((condition) => condition.code === "ROLLOUT_RUNNING");
}

/** States that are too brief or too early to be an incident, but in which the cluster must not be called healthy. */
function doubtOf({ health, members }: StatusReport): string | null {
  const absent = members.find(({ presence }) => presence !== "alive");
  if (absent !== undefined) return `${absent.name} does not answer.`;
  if (health === null) return "Ceph has not answered this node yet.";
  if (health.osds.up < health.osds.total) return "Some disks are offline.";
  return health.status === "HEALTH_OK" ? null : `Ceph reports ${health.status}.`;
}

const placeWords: Readonly<Record<string, string>> = { osd: "disk", host: "node" };

/** The rule by which a pool's copies are placed. What that survives comes from the placement model. */
export function spreadOf({
  size,
  erasure,
  failure_domain,
}: Pick<PoolCapacity, "size" | "erasure" | "failure_domain">): string {
  if (size === 1) return "One copy only: if a disk fails, data is lost.";
  const copies = `${size} ${erasure ? "chunks" : "copies"}`;
  return `${copies}, each on a different ${placeWords[failure_domain] ?? failure_domain}.`;
}
