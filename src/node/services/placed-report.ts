import { emptySummary, type PlacedReport } from "#api/contract/services.ts";
import type { ClusterState, VirtualIp } from "#control/services/daemon-kind.ts";
import { type Deployed, deployedDaemons } from "#control/services/placed-daemons.ts";
import { desiredSpec, type PlacementSpec, type ServiceKind } from "#control/services/service-kind.ts";
import type { PeerId } from "#ids/ids.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { type NamedMember, namedMembers, presenceOf } from "../member/cluster-report.ts";
import { formatOf } from "../member/formats/member-format.ts";
import type { MemberContext } from "../member/member-context.ts";
import type { KnowsMembers, KnowsServices, ReadsDocument, UsesLocalStore } from "../member/member-roles.ts";

/** The desired state of a service, without the members that have been removed from the cluster. */
export function specOf<Spec extends PlacementSpec>(
  cluster: KnowsMembers,
  kind: ServiceKind<Spec>,
): Spec | null {
  const spec = desiredSpec(kind, cluster.document.view().services);
  if (spec === null) return null;
  const members = cluster.journal.members();
  return { ...spec, targets: spec.targets.filter((peer) => members.has(peer)) };
}

export function namesOf(cluster: KnowsMembers, peers: readonly PeerId[]): string[] {
  return namedMembers(cluster)
    .filter(({ id }) => peers.includes(id))
    .map(({ name }) => name)
    .sort();
}

/** Every member in the order of their names, each with its daemon of this kind if it has one. */
export function placedOn<Config>(
  cluster: KnowsMembers,
  kind: ServiceKind<PlacementSpec, Config>,
): [NamedMember, Deployed<Config> | undefined][] {
  const deployed = deployedDaemons(kind, cluster.journal.entries());
  return namedMembers(cluster)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((member) => [member, deployed.find(({ handle }) => handle === member.handle)]);
}

/** The members that run a service, plus the members on which the operator has explicitly enabled it. */
export function hostsOf(cluster: KnowsMembers, kind: ServiceKind): PeerId[] {
  const named = specOf(cluster, kind)?.targets ?? [];
  return placedOn(cluster, kind).flatMap(([{ id }, one]) =>
    one !== undefined || named.includes(id) ? id : [],
  );
}

/** The desired state of a service, and where it runs. */
export function placedReport(
  cluster: KnowsMembers & KnowsServices & Pick<MemberContext, "cephView" | "publicAddress">,
  kind: ServiceKind,
): PlacedReport {
  const spec = specOf(cluster, kind);
  const { services, nodes: facts } = cluster.document.view();
  const context = { spec, services, followerUrl: () => followerUrl(cluster) };
  const nodes = placedOn(cluster, kind).flatMap(([{ id, name }, deployed]) => {
    const isNamed = spec?.targets.includes(id) === true;
    const config = deployed?.config ?? (spec !== null && isNamed ? kind.configFor(spec, id) : undefined);
    if (config === undefined) return [];
    const settled = isOffline(presenceOf(cluster, id)) || isFailing(facts[id], kind) ? "waiting" : "placed";
    const state = deployed === undefined ? "waiting" : deployed.open ? "being placed" : settled;
    const held = spec && kind.followsVirtualIp?.(spec) ? facts[id]?.virtualIps?.[0]?.address : undefined;
    const address = (spec && kind.virtualIp?.(spec).address) ?? held ?? cluster.publicAddress(id);
    const url = address === null ? null : (kind.url?.(config, address, context) ?? null);
    return [{ node: name, url, state } as const];
  });
  return {
    wanted: spec && {
      ...emptySummary,
      ...kind.summary?.(spec, services),
      count: spec.count,
      targets: namesOf(cluster, spec.targets),
    },
    nodes,
    waits_for: waitsForStorage(cluster, kind) ? "an OSD that is up: microceph disk add" : null,
  };
}

function followerUrl(cluster: KnowsMembers & KnowsServices): string | null {
  const virtualIp = virtualIpOf(cluster);
  if (virtualIp === null) return null;
  const { services } = cluster.document.view();
  for (const kind of cluster.deps.cephNode.kinds.services) {
    const spec = specOf(cluster, kind);
    if (spec === null || !kind.followsVirtualIp?.(spec)) continue;
    const context = { spec, services, followerUrl: () => null };
    return kind.url?.(kind.configFor(spec, cluster.self), virtualIp.address, context) ?? null;
  }
  return null;
}

/** Whether an enabled service has to wait for storage: it stores its state in Ceph pools, but no OSD is up. */
export function waitsForStorage(
  cluster: KnowsMembers & Pick<MemberContext, "cephView">,
  kind: ServiceKind,
): boolean {
  return (
    kind.poolApplication !== undefined &&
    specOf(cluster, kind) !== null &&
    cluster.cephView.health?.osds.up === 0
  );
}

/** The configured virtual IP; null if there is none. */
export function virtualIpOf({ deps, document }: ReadsDocument & KnowsServices): VirtualIp | null {
  return deps.cephNode.kinds.virtualIp(document.view().services);
}

/** The online members that have published that they hold a virtual IP. */
export function virtualIpHolders(cluster: KnowsMembers): PeerId[] {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster).flatMap(({ id, alive }) => (alive && nodes[id]?.virtualIps?.length ? id : []));
}

/**
 * The online members that could take over the virtual IP, and could also run the gateways that must be on the virtual
 * IP's host.
 */
export function virtualIpCandidates(cluster: KnowsMembers & KnowsServices): NamedMember[] {
  const { nodes } = cluster.document.view();
  return cluster.deps.cephNode.kinds.services
    .filter((kind) => kind.virtualIp !== undefined)
    .flatMap((kind) =>
      placedOn(cluster, kind).flatMap(([member, daemon]) => {
        const facts = nodes[member.id];
        const isFit = facts?.gatewayObstacle === undefined && !isFailing(facts, kind);
        return member.alive && daemon?.open === false && isFit ? member : [];
      }),
    );
}

export function isFailing(facts: NodeFacts | undefined, { type }: ServiceKind): boolean {
  const { failing = [], notAnswering = [] } = facts ?? {};
  return failing.includes(type) || notAnswering.some(({ service }) => service === type);
}

export function clusterState(
  member: KnowsMembers & KnowsServices & UsesLocalStore & Pick<MemberContext, "publicAddress">,
): ClusterState {
  const { services, nodes } = member.document.view();
  const peers = new Map([...member.journal.members()].map(([peer, { handle }]) => [handle, peer]));
  return {
    services,
    entries: member.journal.entries(),
    format: formatOf(member),
    virtualIp: virtualIpOf(member),
    addressOf: (handle) => {
      const peer = peers.get(handle);
      return peer === undefined ? null : member.publicAddress(peer);
    },
    factsOf: (handle) => {
      const peer = peers.get(handle);
      return peer === undefined ? undefined : nodes[peer];
    },
  };
}
