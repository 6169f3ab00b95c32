import type { StatusReport } from "#features/monitoring/status/contract.ts";

/** The smallest cluster that keeps serving after the loss of any host. */
export const hostsForFailover = 3;

export type HealthFacts = Pick<StatusReport, "health" | "incidents" | "headroom"> & {
  readonly members: readonly { readonly name: string; readonly presence: string }[];
};

/**
 * Returns why the demo must not call the cluster healthy yet, or null.
 * @param since a report of Ceph from before this time, in milliseconds since 1970, proves nothing
 */
export function obstacleToHealth(facts: HealthFacts, since: number): string | null {
  const { health, incidents = [], headroom, members } = facts;
  const absent = members.find(({ presence }) => presence !== "alive");
  if (absent !== undefined) return `${absent.name} is ${absent.presence}`;
  if (health === null || Date.parse(health.asOf) < since) return "Ceph has not reported its health yet";
  if (health.status !== "HEALTH_OK")
    return [health.status, ...health.checks.map(({ summary }) => summary)].join("; ");
  if (health.osds.up < health.osds.total || health.recovery !== undefined) return "Ceph is recovering";
  const incident = incidents.find(({ severity }) => severity !== "info");
  if (incident !== undefined) return incident.title;
  const isRedundant = members.length < hostsForFailover || (headroom?.survives.hosts ?? 0) >= 1;
  return isRedundant ? null : "the cluster would not survive the loss of a host yet";
}
