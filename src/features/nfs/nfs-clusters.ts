import type { PeerId } from "../../ids/ids.ts";
import { type NfsCluster, type NfsSpec, nfsClusterOn } from "./spec.ts";

/** The NFS cluster of each member that is named in the spec. */
export function clustersOf(spec: NfsSpec | null): Map<PeerId, NfsCluster> {
  return new Map(spec?.targets.map((peer) => [peer, nfsClusterOn(spec, peer)]));
}

/** All NFS clusters, by id. Gateways that are placed by number belong to the spec's own. */
export function clustersById(spec: NfsSpec | null): Map<string, NfsCluster> {
  const all = [...clustersOf(spec).values(), ...(spec !== null && spec.count > 0 ? [spec] : [])];
  return new Map(all.map((one) => [one.cluster, one]));
}

/**
 * The spec's fields once `asked` has these settings, and the targets that had no cluster. The first cluster stays where
 * older versions read it for as long as it has a gateway.
 */
export function withCluster(
  before: NfsSpec | null,
  asked: NfsCluster,
  targets: readonly PeerId[],
): NfsCluster & Pick<NfsSpec, "others"> {
  const had = clustersOf(before);
  const all = targets.map((peer) => {
    const own = had.get(peer);
    return [peer, own === undefined || own.cluster === asked.cluster ? asked : own] as const;
  });
  const first = all.find(([, one]) => one.cluster === before?.cluster)?.[1] ?? asked;
  const others = all.filter(([, one]) => one.cluster !== first.cluster);
  return { ...first, ...(others.length === 0 ? {} : { others: Object.fromEntries(others) }) };
}
