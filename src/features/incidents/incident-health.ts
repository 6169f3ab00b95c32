import type { CephHealth } from "../../api/contract/health.ts";
import { withWarning } from "../../node/shown-health.ts";
import type { Incident } from "./contract.ts";

/** The faults of a member that Ceph cannot see. */
const unseenByCeph = new Set(["DISK_FAILING", "SERVICE_DOWN", "VOTERS_STALLED"]);

/** Turns HEALTH_OK into HEALTH_WARN while a disk, a service or the voters have a fault. */
export function healthWithIncidents(
  health: CephHealth | null,
  incidents: readonly Incident[],
): CephHealth | null {
  const fault = incidents.find(({ code, nodes }) => unseenByCeph.has(code) && nodes.length > 0);
  return health?.status === "HEALTH_OK" && fault ? withWarning(health, fault.code, fault.title) : health;
}
