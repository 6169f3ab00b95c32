import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { readExpiring } from "../discovery/deprecated-addresses.ts";
import { MicrocephError } from "../errors/microceph-error.ts";
import { canonicalAddress } from "../ids/address.ts";
import { type InterfaceFact, subnetContains, subnetOf } from "../mesh/membership/cidr.ts";
import { isHostOnlyBridge } from "./host-bridges.ts";

/** Lines of a table of routes, in fields; without /proc there is no telling. */
function routes(file: string): string[][] {
  try {
    return readFileSync(file, "utf8")
      .split("\n")
      .map((line) => line.trim().split(/\s+/));
  } catch {
    return [];
  }
}

/**
 * Names of the interfaces through which a default route leaves, by the kernel's tables (fib_trie.c, route.c): those of
 * IPv4, or where there are none those of IPv6.
 */
function defaultRouteInterfaces(): Set<string> {
  const four = routes("/proc/net/route").flatMap(([name, destination, , , , , , mask]) =>
    name && destination === "00000000" && mask === "00000000" ? [name] : [],
  );
  if (four.length > 0) return new Set(four);
  const six = routes("/proc/net/ipv6_route").flatMap((fields) => {
    const [destination, prefix] = fields;
    const name = fields.at(-1);
    // The kernel keeps an entry that refuses what has no route, at the loopback interface.
    return name && name !== "lo" && destination === "0".repeat(32) && prefix === "00" ? [name] : [];
  });
  return new Set(six);
}

/** The own interfaces' addresses, link-local ones included, loopback not. */
export function interfaceFacts(only?: readonly string[]): InterfaceFact[] {
  const routed = defaultRouteInterfaces();
  const isExpiring = readExpiring();
  return Object.entries(networkInterfaces()).flatMap(([name, list]) => {
    const entries = (list ?? []).filter((entry) => !entry.internal && entry.cidr !== null);
    if (entries.length === 0 || (only && !only.includes(name))) return [];
    const defaultRoute = routed.has(name);
    const hostOnly = !defaultRoute && isHostOnlyBridge(name);
    return entries.map(({ address, cidr }) => ({
      ...{ name, address, cidr: cidr ?? `${address}/128`, defaultRoute },
      ...(hostOnly ? { hostOnly } : {}),
      ...(isExpiring(name, address) ? { expiring: true } : {}),
    }));
  });
}

/** Milliseconds for which what was read holds: many ask in one turn, and each reading is some system calls. */
const freshMs = 100;

/** `interfaceFacts`, read at most ten times a second; `amend` is applied once to each reading. */
export function recentInterfaceFacts(
  only: readonly string[] | undefined,
  steadyNow: () => number,
  amend = (facts: InterfaceFact[]): InterfaceFact[] => facts,
): () => readonly InterfaceFact[] {
  let last: { readonly at: number; readonly facts: InterfaceFact[] } | null = null;
  return () => {
    const now = steadyNow();
    if (last === null || now - last.at >= freshMs) last = { at: now, facts: amend(interfaceFacts(only)) };
    return last.facts;
  };
}

/**
 * Own addresses that others may reach: no link-local ones, the chosen one and IPv4 first, expiring ones and those of
 * inner bridges last.
 */
export function reachableAddresses(interfaces: readonly InterfaceFact[]): string[] {
  return interfaces
    .filter(({ address }) => !/^fe[89ab]/i.test(address) && !address.startsWith("169.254."))
    .sort(
      (a, b) =>
        Number(b.chosen ?? false) - Number(a.chosen ?? false) ||
        Number(a.hostOnly ?? false) - Number(b.hostOnly ?? false) ||
        Number(a.expiring ?? false) - Number(b.expiring ?? false) ||
        Number(a.address.includes(":")) - Number(b.address.includes(":")),
    )
    .map(({ address }) => address);
}

/** Throws USAGE. */
export function assertOwnAddress(interfaces: readonly InterfaceFact[], address: string): void {
  const own = reachableAddresses(interfaces);
  if (own.includes(canonicalAddress(address))) return;
  throw new MicrocephError(
    "USAGE",
    `${address} is not assigned to any interface of this node (its addresses are: ${own.join(", ")})`,
  );
}

/** The same addresses, those in these networks (CIDR, comma list) first: there other members are reached. */
export function nearestFirst(addresses: readonly string[], networks: string | null): string[] {
  const isNear = (address: string): boolean => networks !== null && addressIn([address], networks) !== null;
  return [...addresses.filter(isNear), ...addresses.filter((address) => !isNear(address))];
}

/** Own addresses as members are told them. Lists show the first: the chosen one, even outside of Ceph's networks. */
export function publishedAddresses(interfaces: readonly InterfaceFact[], networks: string | null): string[] {
  const chosen = interfaces.flatMap(({ address, chosen }) => (chosen ? address : []));
  return [...new Set([...chosen, ...nearestFirst(reachableAddresses(interfaces), networks)])];
}

/** The first address that lies in one of these networks (CIDR, comma list); null when none does. */
export function addressIn(addresses: readonly string[], networks: string): string | null {
  for (const text of networks.split(",")) {
    const subnet = subnetOf(text.trim());
    const found = subnet && addresses.find((address) => subnetContains(subnet, address));
    if (found) return found;
  }
  return null;
}
