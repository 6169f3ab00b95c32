// Whether clients reach the gateways, according to what the members have published (docs/design/name.md).

import { z } from "zod";
import type { VirtualIp } from "#control/services/daemon-kind.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { canonicalAddress } from "#ids/address.ts";
import { hostPort } from "#ids/host-port.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";
import { type NamedMember, namedMembers } from "../member/cluster-report.ts";
import { isMaintained } from "../member/maintained.ts";
import type { KnowsAddresses, KnowsMembers, KnowsServices } from "../member/member-roles.ts";
import { addressIn } from "../network/interface-facts.ts";
import { isFailing, placedOn, specOf } from "./placed-report.ts";

export type KnowsGateways = KnowsMembers & KnowsServices & Pick<KnowsAddresses, "publicAddress">;

/** With two probing members, one member's bad cable or firewall is not mistaken for a fault of the gateway. */
const probersPerEndpoint = 2;

export const hardwareAddress = z.string().regex(/^[0-9a-f]{2}(?::[0-9a-f]{2}){5}$/);

export const foreignDeviceFact: FactKind<{ vip: string; hardwareAddress: string }> = {
  key: "foreignDevice",
  schema: z.object({ vip: z.string().max(64), hardwareAddress }),
  isUrgent: true,
};

export const maxUnreached = 100;
/** The keys of the endpoints from which a member has repeatedly had no answer. */
export const unreachedEndpointsFact: FactKind<string[]> = {
  key: "unreachedEndpoints",
  schema: z.array(z.string().max(256)).max(maxUnreached),
  isUrgent: true,
};

/** An address and a port at which clients expect a gateway. */
export interface Endpoint {
  readonly kind: ServiceKind;
  readonly address: string;
  readonly port: number;
  /** The online member that has the address. */
  readonly host: NamedMember | undefined;
  /** It names the host, so that a failover outdates all reports at once. */
  readonly key: string;
  /** The other members that probe the endpoint. */
  readonly probers: readonly NamedMember[];
}

export type VirtualIpFault =
  | { readonly cause: "outside" | "unheld" }
  | { readonly cause: "taken"; readonly hardwareAddress: string }
  | { readonly cause: "blocked"; readonly holder: NamedMember };

export interface VirtualIpState extends VirtualIp {
  /** The virtual IP with its prefix length. */
  readonly network: string;
  /** Null unless clients are known to be unable to use the address. */
  readonly fault: VirtualIpFault | null;
  /** During a fault, the member at whose own address the gateways answer instead. */
  readonly standIn: (NamedMember & { readonly address: string }) | undefined;
  /** The endpoints at the virtual IP and at its stand-in. */
  readonly endpoints: readonly Endpoint[];
}

/** The hardware address of a device that is not a member, and has repeatedly answered for this address. */
export function foreignDeviceAt(cluster: KnowsMembers, vip: string): string | undefined {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster)
    .flatMap(({ id, alive }) => (alive && readFact(foreignDeviceFact, nodes[id])) || [])
    .find((found) => found.vip === canonicalAddress(vip))?.hardwareAddress;
}

/** True if no member that probes the endpoint gets an answer. */
export function isUnreached({ document }: KnowsMembers, { key, probers }: Endpoint): boolean {
  const { nodes } = document.view();
  return (
    probers.length > 0 &&
    probers.every(({ id }) => readFact(unreachedEndpointsFact, nodes[id])?.includes(key))
  );
}

/** Null if no virtual IP is configured. */
export function virtualIpState(cluster: KnowsGateways): VirtualIpState | null {
  const { services, nodes } = cluster.document.view();
  const { kinds } = cluster.deps.cephNode;
  const virtualIp = kinds.virtualIp(services);
  const provider = kinds.services.find((kind) => kind.virtualIp !== undefined);
  const spec = provider && virtualIp && specOf(cluster, provider);
  const network = spec && provider.requiredNetwork?.(spec);
  if (!virtualIp || !provider || !spec || !network) return null;

  const address = canonicalAddress(virtualIp.address);
  const members = sortedMembers(cluster);
  const inNetwork = members.filter(({ id }) => addressIn(nodes[id]?.addresses ?? [], network) !== null);
  const near = inNetwork.filter(({ alive }) => alive);
  const online = members.filter(({ alive }) => alive);
  const holder = online.find(({ id }) => nodes[id]?.virtualIps?.some((held) => held.address === address));
  const candidates = onlineHosts(cluster, provider);
  const following = kinds.services.filter((kind) => follows(cluster, kind));

  /** The gateways that should answer at an address of this host. A gateway that is known to be down is left out. */
  const endpointsAt = (at: string, host: NamedMember | undefined, others: NamedMember[]): Endpoint[] =>
    kinds.services.flatMap((kind) => {
      const daemons = placedOn(cluster, kind).flatMap(([member, daemon]) => {
        if (daemon === undefined) return [];
        const isUp = !daemon.open && (member.alive ? isWorking(cluster, member, kind) : host === undefined);
        return { member, isUp, port: kind.listensAt?.(daemon.config).ports[0] };
      });
      if (following.includes(kind)) {
        const port = daemons.find(({ member, isUp }) => isUp && member.id === (host ?? member).id)?.port;
        return port === undefined ? [] : endpointOf(kind, at, port, host, others);
      }
      const port = virtualIp.services.includes(kind.type)
        ? provider.forwardedPort?.(provider.configFor(spec, null), kind.type, false)
        : null;
      // A probe in the gateway's own protocol also needs the gateways behind the load balancer.
      const hasBackends = !kind.probeAt || (daemons.length > 0 && daemons.every(({ isUp }) => isUp));
      const isForwarding = host === undefined || at !== address || isWorking(cluster, host, provider);
      return port != null && hasBackends && isForwarding ? endpointOf(kind, at, port, host, others) : [];
    });

  const atVirtualIp = endpointsAt(address, holder, near);
  const isSilent = atVirtualIp.length > 0 && atVirtualIp.every((one) => isUnreached(cluster, one));
  const device = foreignDeviceAt(cluster, address);
  // An offline member's addresses may be outdated, but a minority may be the only part that has left the network.
  const isOutside =
    near.length === 0 &&
    online.some(({ id }) => nodes[id]?.addresses.length) &&
    (inNetwork.length === 0 || (2 * online.length > members.length && candidates.length > 0));
  let fault: VirtualIpFault | null = null;
  if (isOutside) fault = { cause: "outside" };
  else if (device !== undefined) fault = { cause: "taken", hardwareAddress: device };
  else if (isSilent) fault = holder === undefined ? { cause: "unheld" } : { cause: "blocked", holder };
  if (fault === null) return { ...virtualIp, network, fault, standIn: undefined, endpoints: atVirtualIp };

  const [standIn] = [...following.flatMap((kind) => onlineHosts(cluster, kind)), holder ?? [], candidates]
    .flat()
    .flatMap((member) => {
      const own = cluster.publicAddress(member.id);
      return own === null ? [] : { ...member, address: own };
    });
  const atStandIn = standIn ? endpointsAt(standIn.address, standIn, inPublicNetwork(cluster)) : [];
  return { ...virtualIp, network, fault, standIn, endpoints: [...atVirtualIp, ...atStandIn] };
}

/** The endpoints of the working gateways for shares that clients do not reach through the virtual IP. */
export function directEndpoints(cluster: KnowsGateways): Endpoint[] {
  const { kinds } = cluster.deps.cephNode;
  const virtualIp = kinds.virtualIp(cluster.document.view().services);
  return kinds.services.flatMap((kind) => {
    if (!kind.probeAt || (virtualIp && follows(cluster, kind)) || virtualIp?.services.includes(kind.type))
      return [];
    return placedOn(cluster, kind).flatMap(([host, daemon]) => {
      if (daemon?.open !== false || !host.alive || !isWorking(cluster, host, kind)) return [];
      const own = cluster.publicAddress(host.id);
      const { address = null, ports: [port] = [] } = kind.listensAt?.(daemon.config) ?? {};
      // A gateway that is bound to another address may serve a network that the other members are not in.
      if (own === null || port === undefined || (address ?? own) !== own) return [];
      return endpointOf(kind, own, port, host, inPublicNetwork(cluster));
    });
  });
}

export function gatewayEndpoints(cluster: KnowsGateways): Endpoint[] {
  return [...(virtualIpState(cluster)?.endpoints ?? []), ...directEndpoints(cluster)];
}

function endpointOf(
  kind: ServiceKind,
  address: string,
  port: number,
  host: NamedMember | undefined,
  others: readonly NamedMember[],
): Endpoint {
  const probers = others.filter(({ id }) => id !== host?.id).slice(0, probersPerEndpoint);
  return { kind, address, port, host, key: `${hostPort(address, port)}@${host?.handle ?? ""}`, probers };
}

function follows(cluster: KnowsMembers, kind: ServiceKind): boolean {
  const spec = kind.followsVirtualIp && specOf(cluster, kind);
  return spec != null && kind.followsVirtualIp?.(spec) === true;
}

/** A member in maintenance does not probe its own daemons, and may have stopped them. */
function isWorking(cluster: KnowsMembers, { id, handle }: NamedMember, kind: ServiceKind): boolean {
  return !isFailing(cluster.document.view().nodes[id], kind) && !isMaintained(cluster, handle);
}

function onlineHosts(cluster: KnowsMembers, kind: ServiceKind): NamedMember[] {
  return placedOn(cluster, kind).flatMap(([member, daemon]) => (member.alive && daemon ? member : []));
}

function inPublicNetwork(cluster: KnowsGateways): NamedMember[] {
  return sortedMembers(cluster).filter(({ id, alive }) => alive && cluster.publicAddress(id) !== null);
}

function sortedMembers(cluster: KnowsMembers): NamedMember[] {
  return namedMembers(cluster).toSorted((a, b) => (a.handle < b.handle ? -1 : 1));
}
