import { setTimeout as delay } from "node:timers/promises";
import type { LabCluster } from "../lab/support/cluster.ts";
import { trio } from "../lab/support/healthy-trio.ts";
import { LabIncidents, textOf } from "../lab/support/incidents.ts";
import type { Fault, FaultName } from "./faults.ts";

const pollMs = 2_000;
/** The other faults do not always disturb the cluster, or leave no member that could report them. */
const mustBeReported: readonly FaultName[] = ["power", "cable", "pause", "one-way"];

/** Lets a fault last for its time. Returns a violation if an unaffected member names neither host in any incident. */
export async function endure(cluster: LabCluster, fault: Fault): Promise<string[]> {
  const { name, host, other, seconds } = fault;
  await delay(seconds * 1000);
  if (!mustBeReported.includes(name)) return [];
  const witness = trio.find((node) => node !== host && node !== other) ?? other;
  const incidents = await new LabIncidents(cluster).list(witness);
  if (incidents.some(({ title }) => title.includes(host))) return [];
  return [
    `after ${seconds} s of ${name} on ${host}, no incident on ${witness} names it: ${JSON.stringify(incidents.map(textOf))}`,
  ];
}

/** Watches a cluster without faults. Returns a violation for each incident that any member reports meanwhile. */
export async function stayCalm(
  cluster: LabCluster,
  minutes: number,
  signal?: AbortSignal,
): Promise<string[]> {
  const incidents = new LabIncidents(cluster);
  for (const node of trio) await incidents.none(node);
  const seen = new Map<string, string>();
  for (const end = performance.now() + minutes * 60_000; performance.now() < end && !signal?.aborted; ) {
    for (const node of trio) {
      for (const one of await incidents.list(node))
        seen.set(one.id, `without any fault, ${node} reports: ${textOf(one)}`);
    }
    await delay(pollMs);
  }
  return [...seen.values()];
}
