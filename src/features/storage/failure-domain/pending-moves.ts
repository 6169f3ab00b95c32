import { type Placement, planTopology, type TopologyFacts } from "#ceph/plan/topology.ts";
import type { PeerId } from "#ids/ids.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers, ReadsDocument } from "#node/member/member-roles.ts";

export function zoneOf(cluster: ReadsDocument, peer: PeerId): string | null {
  return cluster.document.view().labels[peer]?.zone ?? null;
}

/** The OSDs with the racks that they have after these moves. */
export function afterMoves<T extends { readonly host: string; readonly rack: string | null }>(
  osds: readonly T[],
  moves: readonly Placement[],
): T[] {
  return osds.map((osd) => {
    const move = moves.find(({ bucket }) => bucket === osd.host);
    return move === undefined ? osd : { ...osd, rack: move.rack };
  });
}

/** The hosts that the leader has yet to move to the racks of their zones. `changed` overrides the zones of some hosts. */
export function pendingMoves(
  cluster: KnowsMembers,
  { buckets, needsRacks = false }: Pick<TopologyFacts, "buckets" | "needsRacks">,
  changed: readonly (readonly [string, string | null])[] = [],
): readonly Placement[] {
  const configured = namedMembers(cluster).map(({ id, handle }) => [handle, zoneOf(cluster, id)] as const);
  const zones = new Map([...configured, ...changed]);
  return planTopology(
    { buckets, needsRacks, zones, formerHosts: new Set(), stableMs: Number.POSITIVE_INFINITY },
    0,
  ).moves;
}
