import type { CephHealth } from "#api/contract/health.ts";
import type { Condition } from "#health/condition.ts";

/**
 * The codes of incidents that Ceph's own health checks cannot detect, and for which microcephd may raise no health
 * condition either.
 */
const unseenByCeph = new Set(["DISK_FAILING", "SERVICE_DOWN", "SYSTEM_DISK_FAILED", "VOTERS_STALLED"]);

/** The fields of an incident that affect the reported health. */
export interface IncidentSummary {
  readonly code: string;
  readonly title: string;
  readonly nodes: readonly string[];
}

/** Ceph's health as `status` and events report it. HEALTH_OK becomes HEALTH_WARN while the members know of a fault. */
export function shownHealth(
  health: CephHealth | null,
  conditions: readonly Pick<Condition, "code" | "healthCheck">[],
  incidents: readonly IncidentSummary[],
): CephHealth | null {
  if (health?.status !== "HEALTH_OK") return health;
  const early = new Map(
    conditions.flatMap(({ code, healthCheck }) => (healthCheck ? [[code, healthCheck]] : [])),
  );
  if (early.size > 0)
    return [...early].reduce((shown, [code, summary]) => withWarning(shown, code, summary), health);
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
