// What the removal of a member does to its gateways and mirror daemons, and to their clients.
import type { PlacementSpec, ServiceKind } from "#control/services/service-kind.ts";
import type { PeerId } from "#ids/ids.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { hostsOf, specOf, virtualIpHolders, virtualIpOf } from "#node/services/placed-report.ts";

interface BoundService {
  readonly kind: ServiceKind;
  readonly spec: PlacementSpec;
  readonly fate: "moves" | "shrinks" | "ends";
}

function servicesOn(cluster: KnowsMembers & KnowsServices, peer: PeerId): BoundService[] {
  return cluster.deps.cephNode.kinds.services.flatMap((kind): BoundService[] => {
    const spec = specOf(cluster, kind);
    if (spec === null || !hostsOf(cluster, kind).includes(peer)) return [];
    const named = spec.targets.filter((one) => one !== peer).length;
    if (spec.count > named) return [{ kind, spec, fate: "moves" }];
    if (named > 0) return [{ kind, spec, fate: "shrinks" }];
    return spec.targets.includes(peer) ? [{ kind, spec, fate: "ends" }] : [];
  });
}

/** `ceph orch host rm` refuses a removal with a step that begins with "the last ", which it does only for gateways. */
export function serviceSteps(cluster: KnowsMembers & KnowsServices, peer: PeerId): string[] {
  return servicesOn(cluster, peer).map(({ kind, fate }) => {
    if (fate === "moves") return `move the member's ${kind.title} to another member, if one is available`;
    if (fate === "shrinks" || kind.listensAt === undefined)
      return `remove the member's ${kind.title} without a replacement`;
    return `the last ${kind.title} is removed with the member`;
  });
}

/** The services that end with the member, and the clients that lose their address. */
export function serviceDependents(
  cluster: KnowsMembers & KnowsServices,
  { id, name }: NamedMember,
): string[] {
  const services = servicesOn(cluster, id);
  const losesVirtualIp = services.some(({ kind, fate }) => kind.virtualIp !== undefined && fate === "ends");
  const virtualIp = losesVirtualIp ? null : virtualIpOf(cluster);
  const ofServices = services.flatMap(({ kind, spec, fate }) => {
    if (fate === "ends")
      return `Only ${name} runs the ${kind.title}. To keep that service, first run \`microceph enable ${kind.type} --target NODE\` for another member.`;
    if (kind.listensAt === undefined || kind.virtualIp !== undefined) return [];
    const isAtVirtualIp = kind.followsVirtualIp?.(spec) ?? virtualIp?.services.includes(kind.type);
    return virtualIp !== null && isAtVirtualIp
      ? []
      : `Clients that use the ${kind.title} at the address of ${name} need another member's address afterwards.`;
  });
  if (virtualIp === null || !virtualIpHolders(cluster).includes(id)) return ofServices;
  return [
    ...ofServices,
    `${name} holds the virtual IP ${virtualIp.address}. Its clients are interrupted while the address moves to another member.`,
  ];
}
