import type { CephHealth, Condition } from "../api/contract/health.ts";

/**
 * The conditions that affect clients or replicas, and that Ceph reports late or never. Each has the summary of
 * the health check that is added for it.
 */
const beforeCeph = new Map([
  ["LINK_BROKEN", "some members cannot reach each other"],
  ["DUPLICATE_RUNNING", "two machines are running as the same member"],
  ["MONITOR_ROLLED_BACK", "the monitors have older maps than the OSDs"],
  ["VOTER_DAMAGED", "a voter has damaged data that it cannot repair"],
  ["DISK_KEY_LOST", "an encrypted OSD will stay locked after its next restart"],
  ["OSD_DOWN", "an OSD is not running"],
  ["OSD_FAILING", "an OSD is failing"],
  ["SERVICE_NOT_ANSWERING", "a service does not answer"],
]);

/** Incidents of a member that Ceph cannot see, and that may have no condition. */
const unseenByCeph = new Set(["DISK_FAILING", "SERVICE_DOWN", "VOTERS_STALLED"]);

/** The fields of an incident that affect the reported health. */
export interface IncidentSummary {
  readonly code: string;
  readonly title: string;
  readonly nodes: readonly string[];
}

/** Ceph's health as `status` and events report it. HEALTH_OK becomes HEALTH_WARN while the members know of a fault. */
export function shownHealth(
  health: CephHealth | null,
  conditions: readonly Condition[],
  incidents: readonly IncidentSummary[],
): CephHealth | null {
  if (health?.status !== "HEALTH_OK") return health;
  const early = [...beforeCeph].filter(([code]) => conditions.some((condition) => condition.code === code));
  if (early.length > 0)
    return early.reduce((shown, [code, summary]) => withWarning(shown, code, summary), health);
  const fault = incidents.find(({ code, nodes }) => unseenByCeph.has(code) && nodes.length > 0);
  return fault === undefined ? health : withWarning(health, fault.code, fault.title);
}

/** Adds a warning that Ceph has not raised yet. */
export function withWarning(health: CephHealth, code: string, summary: string): CephHealth {
  return {
    ...health,
    status: health.status === "HEALTH_OK" ? "HEALTH_WARN" : health.status,
    checks: [{ code, severity: "HEALTH_WARN", summary }, ...health.checks],
  };
}
