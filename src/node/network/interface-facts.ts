import { networkInterfaces } from "node:os";
import { readExpiring } from "#discovery/deprecated-addresses.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { canonicalAddress } from "#ids/address.ts";
import {
  canCarryCluster,
  hostLocalNetwork,
  hostLocalOnly,
  type InterfaceFact,
  subnetContains,
  subnetOf,
} from "#mesh/membership/cidr.ts";
import { isHostOnlyBridge } from "./host-bridges.ts";
import { defaultRouteInterfaces, preferredInterface, readRoutes } from "./kernel-routes.ts";
import { deviceOf, isTunnel, isWireless } from "./link-state.ts";

/**
 * Lists the addresses, including link-local addresses, of this host's interfaces that have a carrier. An address on the
 * loopback interface is listed only if it is routable. Hosts that are cabled in a ring have such addresses.
 */
export function interfaceFacts(only?: readonly string[]): InterfaceFact[] {
  const routes = readRoutes();
  const routed = defaultRouteInterfaces(routes);
  const isExpiring = readExpiring();
  return Object.entries(networkInterfaces()).flatMap(([name, list = []]) => {
    const entries = list.filter(({ internal, cidr }) => cidr !== null && (!internal || isRoutable(cidr)));
    if (entries.length === 0 || (only && !only.includes(name))) return [];
    const defaultRoute = routed.has(name);
    // The checks for Wi-Fi and tunnels are skipped for an interface that has only link-local addresses. A container
    // host has hundreds of such interfaces, and their type does not matter.
    const isUsable = entries.some(({ cidr }) => isRoutable(cidr ?? ""));
    const kind = {
      ...(!defaultRoute && isHostOnlyBridge(name) && { hostOnly: true }),
      ...(isUsable && isWireless(name) && { wireless: true }),
      ...(isUsable && isTunnel(name) && { tunnel: true }),
    };
    return entries.map(({ address, cidr, internal }): InterfaceFact => {
      const own = cidr ?? `${address}/128`;
      const preferred = isRoutable(own) ? preferredInterface(routes, own) : undefined;
      return {
        name,
        address,
        cidr: own,
        defaultRoute,
        ...kind,
        ...(internal && { loopback: true }),
        ...(preferred !== undefined && preferred !== deviceOf(name) && { standby: true }),
        ...(isExpiring(name, address) && { expiring: true }),
      };
    });
  });
}

function isRoutable(cidr: string): boolean {
  const subnet = subnetOf(cidr);
  return subnet !== undefined && canCarryCluster(subnet);
}

/** How long the list of interfaces is used without any check, and how long at most while the addresses stay the same. */
const freshMs = { least: 100, most: 5_000 };

/**
 * Returns a function that reads `interfaceFacts`, applies `amend`, and caches the result until the host's addresses or
 * the `inputs` of `amend` change. Routes and the states of links change without notice, mostly just after the addresses.
 * The result is therefore used for no longer than the addresses had been stable when it was read.
 */
export function recentInterfaceFacts(
  only: readonly string[] | undefined,
  steadyNow: () => number,
  amend = (facts: InterfaceFact[]): InterfaceFact[] => facts,
  inputs = (): unknown => undefined,
): () => readonly InterfaceFact[] {
  let last: { readonly until: number; readonly inputs: unknown; readonly facts: InterfaceFact[] } | undefined;
  let addresses = { text: "", since: 0, checkedAt: Number.NEGATIVE_INFINITY };
  return () => {
    const now = steadyNow();
    if (now - addresses.checkedAt >= freshMs.least) {
      const text = JSON.stringify(networkInterfaces());
      if (text !== addresses.text) last = undefined;
      addresses = { text, since: text === addresses.text ? addresses.since : now, checkedAt: now };
    }
    if (last === undefined || now >= last.until || last.inputs !== inputs()) {
      const until = now + Math.min(freshMs.most, Math.max(freshMs.least, now - addresses.since));
      last = { until, facts: amend(interfaceFacts(only)), inputs: inputs() };
    }
    return last.facts;
  };
}

/**
 * The addresses at which others may reach this host, the best first. Link-local addresses are left out. Of two
 * interfaces in one subnet, the one through which the kernel routes comes first.
 */
export function reachableAddresses(interfaces: readonly InterfaceFact[]): string[] {
  return interfaces
    .filter(({ address }) => !/^fe[89ab]/i.test(address) && !address.startsWith("169.254."))
    .sort(
      (a, b) =>
        Number(b.chosen ?? false) - Number(a.chosen ?? false) ||
        Number(a.hostOnly ?? false) - Number(b.hostOnly ?? false) ||
        Number(a.loopback ?? false) - Number(b.loopback ?? false) ||
        Number(a.expiring ?? false) - Number(b.expiring ?? false) ||
        Number(a.standby ?? false) - Number(b.standby ?? false) ||
        Number(a.address.includes(":")) - Number(b.address.includes(":")),
    )
    .map(({ address }) => address);
}

/** Throws USAGE unless other hosts can reach this node at the address. */
export function assertOwnAddress(interfaces: readonly InterfaceFact[], address: string): void {
  const own = reachableAddresses(interfaces);
  if (own.includes(canonicalAddress(address))) return;
  if (addressIn([address], `${hostLocalNetwork},::1/128`) !== null)
    throw new MicrocephError("USAGE", `${address} ${hostLocalOnly}`);
  throw new MicrocephError(
    "USAGE",
    `${address} ${whyUnusable(address)} (its addresses are: ${own.join(", ") || "none"})`,
  );
}

function whyUnusable(address: string): string {
  if (addressIn([address], "169.254.0.0/16,fe80::/10") !== null)
    return "is a link-local address, which this node cannot use for a cluster";
  const excluded = interfaceFacts().find((one) => one.address === canonicalAddress(address));
  if (excluded !== undefined)
    return `is assigned to ${excluded.name}, which this node does not use, because microcephd's --interface option omits it`;
  return "is not assigned to any interface of this node";
}

/**
 * Sorts the addresses so that those in `networks` (comma-separated CIDRs) come first, because members reach
 * each other there.
 */
export function nearestFirst(addresses: readonly string[], networks: string | null): string[] {
  const isNear = (address: string): boolean => networks !== null && addressIn([address], networks) !== null;
  return [...addresses.filter(isNear), ...addresses.filter((address) => !isNear(address))];
}

/**
 * This node's addresses in the order in which it publishes them. Lists of members show only the first address,
 * so the operator's chosen address comes first, even if it is outside Ceph's networks.
 */
export function publishedAddresses(interfaces: readonly InterfaceFact[], networks: string | null): string[] {
  const chosen = interfaces.flatMap(({ address, chosen }) => (chosen ? address : []));
  return [...new Set([...chosen, ...nearestFirst(reachableAddresses(interfaces), networks)])];
}

/** The first address that is in one of the networks (comma-separated CIDRs); null if there is none. */
export function addressIn(addresses: readonly string[], networks: string): string | null {
  for (const text of networks.split(",")) {
    const subnet = subnetOf(text.trim());
    const found = subnet && addresses.find((address) => subnetContains(subnet, address));
    if (found) return found;
  }
  return null;
}
