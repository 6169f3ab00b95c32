import type { CephHealth, Condition } from "./contract.ts";

/** Conditions under which writes wait or lose a copy, and which Ceph tells of later or never. */
const beforeCeph: readonly string[] = ["LINK_BROKEN", "OSD_DOWN"];

/** Ceph's health as `status` gives it: not HEALTH_OK while the members know better. */
export function shownHealth(health: CephHealth | null, conditions: readonly Condition[]): CephHealth | null {
  const knowsBetter = conditions.some(({ code }) => beforeCeph.includes(code));
  return health?.status === "HEALTH_OK" && knowsBetter ? { ...health, status: "HEALTH_WARN" } : health;
}
