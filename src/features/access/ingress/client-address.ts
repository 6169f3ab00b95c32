import type { ServiceKind } from "#control/services/service-kind.ts";
import { lanNameOf } from "#features/cluster/host-names/spec.ts";
import { clause, say, type Text } from "#health/text.ts";
import { hostPort } from "#ids/host-port.ts";
import { specOf } from "#node/services/placed-report.ts";
import {
  directEndpoints,
  type Endpoint,
  isUnreached,
  type KnowsGateways,
  type VirtualIpFault,
  type VirtualIpState,
  virtualIpState,
} from "#node/services/reach.ts";

/** Where clients find the gateways that are at the virtual IP. */
export interface ClientAddress {
  readonly address: string;
  /** True if this is a member's own address, to which the cluster's name points while the virtual IP is unusable. */
  readonly isStandIn: boolean;
  /** Why clients cannot use the address. */
  readonly problem: string | null;
}

/** Null if no virtual IP is configured. */
export function clientAddress(
  cluster: KnowsGateways,
  state: VirtualIpState | null = virtualIpState(cluster),
): ClientAddress | null {
  if (state === null) return null;
  const { address, fault, standIn } = state;
  if (fault === null) return { address, isStandIn: false, problem: null };
  const { enabled, domain } = lanNameOf(cluster);
  // A name in the owner's DNS keeps pointing to the virtual IP.
  if (standIn !== undefined && enabled && domain === null)
    return { address: standIn.address, isStandIn: true, problem: null };
  return { address, isStandIn: false, problem: clause(faultText(state, fault)) };
}

export function faultText({ address, network }: VirtualIpState, fault: VirtualIpFault): Text {
  switch (fault.cause) {
    case "outside":
      return say`the virtual IP ${network} is outside the cluster's network`;
    case "taken":
      return say`another device, with the hardware address ${fault.hardwareAddress}, uses the virtual IP ${address}`;
    case "unheld":
      return say`no {host|node} holds the virtual IP ${address}`;
    case "blocked":
      return say`${fault.holder.name} holds the virtual IP ${address}, but other {hosts|nodes} get no answer there`;
  }
}

/** The endpoints to which clients are sent, and from which other members get no answer. */
export function unreachedEndpoints(cluster: KnowsGateways): Endpoint[] {
  const state = virtualIpState(cluster);
  const front = clientAddress(cluster, state);
  const atFront = state?.endpoints.filter(
    ({ address }) => front?.problem === null && address === front.address,
  );
  return [...(atFront ?? []), ...directEndpoints(cluster)].filter(
    (one) => isUnreached(cluster, one) && specOf(cluster, one.kind) !== null,
  );
}

export function unreachedText({ kind, address, port, probers }: Endpoint): string {
  const names = probers.map(({ name }) => name).join(" and ");
  return `${names} cannot reach the ${kind.title} at ${hostPort(address, port)}`;
}

/** Why other members do not reach this gateway at this address; null unless that is known. */
export function unreachedAt(
  cluster: KnowsGateways,
  kind: ServiceKind,
  address: string | null,
): string | null {
  const endpoint = unreachedEndpoints(cluster).find((one) => one.kind === kind && one.address === address);
  return endpoint === undefined ? null : unreachedText(endpoint);
}
