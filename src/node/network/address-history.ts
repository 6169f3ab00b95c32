import { z } from "zod";
import { canCarryCluster, type InterfaceFact, isOneAddress, subnetOf } from "#mesh/membership/cidr.ts";
import { addressIn } from "./interface-facts.ts";
import type { LinkState } from "./link-state.ts";

/** What a member remembers of its addresses, so that it can distinguish an outage from a change of address. */
export const addressHistory = z.object({
  /** The member's addresses in Ceph's networks, as they were last seen. */
  addresses: z.array(
    z.object({
      name: z.string(),
      address: z.string(),
      cidr: z.string(),
      wireless: z.boolean(),
      standby: z.boolean(),
    }),
  ),
  /** The subnets other than the public network in which the member has had an address, the most recent last. */
  otherSubnets: z.array(z.string()),
});
export type AddressHistory = z.infer<typeof addressHistory>;
type Remembered = AddressHistory["addresses"][number];

export interface AddressFacts {
  /** The addresses that the kernel lists now. The list omits interfaces without carrier. */
  readonly live: readonly InterfaceFact[];
  /** A CIDR, or a comma-separated list of CIDRs. */
  readonly publicNetwork: string;
  readonly clusterNetwork: string | null;
  readonly linkState: (name: string) => LinkState;
}

export interface RevisedAddresses {
  /** Null until this node has had an address in the public network. */
  readonly history: AddressHistory | null;
  readonly interfaces: InterfaceFact[];
}

const maxAddresses = 128;
const maxSubnets = 256;

/**
 * Returns this host's IP addresses, including remembered addresses that are missing only because of a network outage.
 * The result also marks the subnets that are new to this host. The kernel's current list of addresses is not enough,
 * because NetworkManager and systemd-networkd remove an address when its interface loses the carrier.
 */
export function reviseAddresses(before: AddressHistory | null, facts: AddressFacts): RevisedAddresses {
  const { live, publicNetwork, clusterNetwork } = facts;
  const networks = clusterNetwork === null ? [publicNetwork] : [publicNetwork, clusterNetwork];
  const networkOf = (address: string): string | undefined => networks.find((list) => isIn(address, list));
  const lasting = live.filter(({ address, expiring }) => !expiring && networkOf(address) !== undefined);
  const known = before?.addresses ?? [];
  const missing = known.filter((one) => {
    const network = networkOf(one.address);
    if (network === undefined || live.some(({ address }) => address === one.address)) return false;
    const others = lasting.filter(({ address }) => networkOf(address) === network);
    return !isReplaced(one, others, known, facts);
  });
  const interrupted = missing.flatMap((one): InterfaceFact[] => {
    const state = facts.linkState(one.name);
    if (state === "off") return [];
    return [{ ...one, defaultRoute: false, outage: state === "up" ? "no-address" : "no-carrier" }];
  });
  const isInPublicNetwork = lasting.some(({ address }) => isIn(address, publicNetwork));
  if (before === null && !isInPublicNetwork) return { history: null, interfaces: [...live] };

  const seen = isInPublicNetwork ? live.flatMap(({ cidr }) => usableSubnet(cidr) ?? []) : [];
  const otherSubnets = [...new Set([...(before?.otherSubnets ?? []), ...seen])]
    .filter((subnet) => !live.some((one) => isIn(one.address, publicNetwork) && isIn(one.address, subnet)))
    .slice(-maxSubnets);
  const addresses = [...missing, ...lasting.map(toRemembered)].slice(0, maxAddresses);
  const marked = live.map((one) =>
    isNewLan(one, otherSubnets, publicNetwork) ? { ...one, newLan: true } : one,
  );
  return { history: { addresses, otherSubnets }, interfaces: [...interrupted, ...marked] };
}

/** The subnets to which Ceph may move automatically. The default route's subnet comes first. */
export function newSubnets(interfaces: readonly InterfaceFact[]): string[] {
  const found = interfaces
    .filter(({ newLan }) => newLan)
    .sort(
      (a, b) =>
        Number(a.expiring ?? false) - Number(b.expiring ?? false) ||
        Number(b.defaultRoute) - Number(a.defaultRoute),
    );
  return [...new Set(found.flatMap(({ cidr }) => usableSubnet(cidr) ?? []))];
}

/**
 * Whether a remembered address that the kernel no longer lists is gone permanently. `others` are this host's current
 * addresses in the same Ceph network.
 */
function isReplaced(
  missing: Remembered,
  others: readonly InterfaceFact[],
  known: readonly Remembered[],
  { live, linkState }: AddressFacts,
): boolean {
  const family = subnetOf(missing.cidr)?.family;
  const isReaddressed = live.some(
    ({ name, cidr }) =>
      name === missing.name && subnetOf(cidr)?.family === family && usableSubnet(cidr) !== undefined,
  );
  if (isReaddressed) return true;
  // The interface of the missing address is switched off or absent. That does not prove that the address is gone,
  // because every interface is off early in a boot. So forget the address only if the host has another address in the
  // same network.
  if (linkState(missing.name) === "off") return others.length > 0;
  // The missing address counts as replaced in two cases, both of which need a wired interface with an address in the
  // same network. Either the wired address is new, as when the cable was moved to another card, or the missing address
  // was on Wi-Fi.
  return others.some(
    (other) =>
      !other.wireless && (missing.wireless || !known.some(({ address }) => address === other.address)),
  );
}

/**
 * Whether an address suggests that the LAN has moved to a new subnet. An address in a management network or a VPN does
 * not count.
 */
function isNewLan(fact: InterfaceFact, otherSubnets: readonly string[], publicNetwork: string): boolean {
  const subnet = subnetOf(fact.cidr);
  if (subnet === undefined || !canCarryCluster(subnet) || otherSubnets.includes(subnet.text)) return false;
  if (fact.hostOnly || fact.tunnel || fact.loopback) return false;
  // A single-address subnet, such as a /32, counts only on the interface with the default route. Some hosting providers
  // configure a host's main interface in that way.
  if (isOneAddress(subnet) && !fact.defaultRoute) return false;
  return subnet.family === subnetOf(publicNetwork.split(",")[0]?.trim() ?? "")?.family;
}

function toRemembered({ name, address, cidr, wireless = false, standby = false }: InterfaceFact): Remembered {
  return { name, address, cidr, wireless, standby };
}

function usableSubnet(cidr: string): string | undefined {
  const subnet = subnetOf(cidr);
  return subnet !== undefined && canCarryCluster(subnet) ? subnet.text : undefined;
}

function isIn(address: string, networks: string): boolean {
  return addressIn([address], networks) !== null;
}
