import type { CephHealth, Condition } from "../api/contract/health.ts";

/** Conditions that affect clients or copies, and that Ceph reports later or never, each with the summary of its check. */
const beforeCeph = new Map([
  ["LINK_BROKEN", "some members cannot reach each other"],
  ["DUPLICATE_RUNNING", "two machines are running as the same member"],
  ["MONITOR_ROLLED_BACK", "the monitors have older maps than the OSDs"],
  ["DISK_KEY_LOST", "an encrypted OSD cannot be unlocked after a restart"],
  ["OSD_DOWN", "an OSD is not running"],
  ["OSD_FAILING", "an OSD is failing"],
  ["SERVICE_NOT_ANSWERING", "a service does not answer"],
]);

/** Ceph's health as `status` and events give it: not HEALTH_OK while the members know better. */
export function shownHealth(health: CephHealth | null, conditions: readonly Condition[]): CephHealth | null {
  if (health?.status !== "HEALTH_OK") return health;
  return [...beforeCeph]
    .filter(([code]) => conditions.some((condition) => condition.code === code))
    .reduce((shown, [code, summary]) => withWarning(shown, code, summary), health);
}

/** With a check that Ceph has not raised yet. */
export function withWarning(health: CephHealth, code: string, summary: string): CephHealth {
  return {
    ...health,
    status: health.status === "HEALTH_OK" ? "HEALTH_WARN" : health.status,
    checks: [{ code, severity: "HEALTH_WARN", summary }, ...health.checks],
  };
}
