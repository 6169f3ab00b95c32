import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { listed } from "#features/storage/capacity/words.ts";
import { counted } from "#ids/counted.ts";

/**
 * Why a node that does not answer must not be given up from the page; null if it may be. The removal's own plan assumes
 * that the node's data can still be moved, so this asks instead whether all data is available without the node now.
 */
export function lossObstacle(diskCount: number, incidents: readonly Pick<Incident, "data">[]): string | null {
  const states = incidents.flatMap(({ data }) => data?.ofCopies ?? data?.state ?? []);
  const isAvailable = states.length > 0 && states.every((state) => state === "safe" || state === "reduced");
  if (diskCount === 0 || isAvailable) return null;
  return "The cluster cannot confirm that all data is available without this node, so the node's disks might hold the only copy of some data. Try to bring the node back first.";
}

/** Fewer nodes have only one monitor, so the cluster depends on that monitor's node, wherever the data is. */
export const fewestRedundantNodes = 3;

/** Describes the cluster that these nodes form after a removal. */
export function remainingNodesText(staying: readonly Pick<MemberStatus, "name" | "presence">[]): string {
  const offline = staying.filter(({ presence }) => presence !== "alive").map(({ name }) => name);
  return [
    `Afterwards, the cluster has ${counted(staying.length, "node")}.`,
    staying.length < fewestRedundantNodes
      ? "With fewer than three nodes, the failure of one node can make all shares and buckets unavailable."
      : [],
    offline.length > 0 ? `At present, ${listed(offline)} cannot be reached.` : [],
  ]
    .flat()
    .join(" ");
}
