import type { PeerId } from "#ids/ids.ts";
import { type NfsCluster, type NfsSpec, nfsClusterOn } from "./spec.ts";

/** The NFS cluster of each member that is named in the spec. */
export function clustersOf(spec: NfsSpec | null): Map<PeerId, NfsCluster> {
  return new Map(spec?.targets.map((peer) => [peer, nfsClusterOn(spec, peer)]));
}

/**
 * All NFS clusters, by ID. The gateways that are placed by count belong to the cluster at the top level of the spec.
 */
export function clustersById(spec: NfsSpec | null): Map<string, NfsCluster> {
  const all = [...clustersOf(spec).values(), ...(spec !== null && spec.count > 0 ? [spec] : [])];
  return new Map(all.map((one) => [one.cluster, one]));
}

/**
 * The spec's cluster fields after a request. The requested cluster gets its new settings, and every target that had no
 * cluster joins it. As long as the first cluster has a gateway, it stays at the top level.
 */
export function withCluster(
  before: NfsSpec | null,
  requested: NfsCluster,
  targets: readonly PeerId[],
): NfsCluster & Pick<NfsSpec, "others"> {
  const previous = clustersOf(before);
  const all = targets.map((peer) => {
    const own = previous.get(peer);
    return [peer, own === undefined || own.cluster === requested.cluster ? requested : own] as const;
  });
  const first = all.find(([, one]) => one.cluster === before?.cluster)?.[1] ?? requested;
  const others = all.filter(([, one]) => one.cluster !== first.cluster);
  return { ...first, ...(others.length === 0 ? {} : { others: Object.fromEntries(others) }) };
}
