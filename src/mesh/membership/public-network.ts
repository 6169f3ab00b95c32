import { MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import { maxListedNetworks } from "../lobby/messages.ts";
import {
  canCarryCluster,
  compareSubnets,
  type InterfaceFact,
  isOneAddress,
  type Subnet,
  subnetContains,
  subnetCovers,
  subnetOf,
} from "./cidr.ts";

/** How a node was reached and on which subnets it says it is. */
export interface ReachedNode {
  readonly peer: PeerId;
  readonly address: string;
  /** Subnets (CIDR) that it reported; empty: unknown, and the address alone counts. */
  readonly networks: readonly string[];
}

export interface NetworkChoice {
  /** CIDR. */
  readonly network: string;
  /** Those of the nodes that are on it. */
  readonly nodes: readonly PeerId[];
}

/** A subnet that may carry the cluster, and the own interfaces with an address in it. */
interface Candidate {
  readonly subnet: Subnet;
  readonly names: ReadonlySet<string>;
  readonly addresses: readonly string[];
  readonly defaultRoute: boolean;
  readonly hostOnly: boolean;
  /** All own addresses in it expire, as after a change of prefix. */
  readonly expiring: boolean;
}

/**
 * The interface over which an address is reached: by the narrowest subnet that has it, as routes are chosen, or by the
 * zone of a link-local address.
 */
function interfaceTowards(address: string, interfaces: readonly InterfaceFact[]): string | undefined {
  const zone = address.split("%")[1];
  if (zone !== undefined) return zone;
  const fitting = interfaces.flatMap(({ cidr, name }) => {
    const subnet = subnetOf(cidr);
    return subnet !== undefined && subnetContains(subnet, address) ? [{ name, prefix: subnet.prefix }] : [];
  });
  return fitting.sort((a, b) => b.prefix - a.prefix)[0]?.name;
}

/**
 * The public network of a new cluster: the subnet on which the founder sees most of the others (all, in the
 * end); of several the default route's, else the lowest, and one inside this host last. Where hosts on one wire have
 * prefixes of different lengths it is the narrowest that all of them are in. Undefined when none has any of them.
 */
export function choosePublicNetwork(
  interfaces: readonly InterfaceFact[],
  nodes: readonly ReachedNode[],
): NetworkChoice | undefined {
  const own = candidates(interfaces);
  const choices = [...own, ...narrowerCandidates(own, nodes)].map((candidate) => ({
    ...candidate,
    nodes: nodes.filter((node) => {
      const through = interfaceTowards(node.address, interfaces);
      return through !== undefined && candidate.names.has(through) && isOn(node, candidate.subnet);
    }),
  }));
  choices.sort((a, b) => b.nodes.length - a.nodes.length || compareCandidates(a, b));
  const [best] = choices;
  if (best === undefined || (best.nodes.length === 0 && nodes.length > 0)) return undefined;
  return { network: best.subnet.text, nodes: best.nodes.map(({ peer }) => peer) };
}

/** Whether a node says that it is on a subnet, or is reached there and says nothing against it. */
function isOn({ address, networks }: ReachedNode, subnet: Subnet): boolean {
  if (networks.includes(subnet.text)) return true;
  if (!subnetContains(subnet, address)) return false;
  const enclosing = networks
    .flatMap((text) => subnetOf(text) ?? [])
    .filter((one) => subnetContains(one, address));
  // A full list may have been cut.
  if (enclosing.length === 0) return networks.length === 0 || networks.length >= maxListedNetworks;
  return enclosing.some((wider) => subnetCovers(wider, subnet));
}

/** Subnets of others inside own ones, with this node's address in them. */
function narrowerCandidates(own: readonly Candidate[], nodes: readonly ReachedNode[]): Candidate[] {
  const known = new Set(own.map(({ subnet }) => subnet.text));
  const reported = new Set(nodes.flatMap(({ networks }) => networks).filter((text) => !known.has(text)));
  return [...reported].flatMap((text) => {
    const subnet = subnetOf(text);
    const enclosing = subnet && own.find((one) => subnetCovers(one.subnet, subnet));
    if (subnet === undefined || enclosing === undefined) return [];
    return enclosing.addresses.some((address) => subnetContains(subnet, address))
      ? [{ ...enclosing, subnet }]
      : [];
  });
}

function candidates(interfaces: readonly InterfaceFact[]): Candidate[] {
  const found = new Map<string, Candidate>();
  for (const fact of interfaces) {
    const { cidr, name, address, defaultRoute, expiring = false } = fact;
    // An address on the loopback interface carries a cluster only if the operator names its network.
    const hostOnly = fact.hostOnly === true || fact.loopback === true;
    const subnet = subnetOf(cidr);
    if (subnet === undefined || !canCarryCluster(subnet)) continue;
    const known = found.get(subnet.text);
    found.set(subnet.text, {
      subnet,
      names: new Set([...(known?.names ?? []), name]),
      addresses: [...(known?.addresses ?? []), address],
      defaultRoute: known?.defaultRoute === true || defaultRoute,
      hostOnly: known?.hostOnly !== false && hostOnly,
      expiring: known?.expiring !== false && expiring,
    });
  }
  return [...found.values()];
}

function compareCandidates(a: Candidate, b: Candidate): number {
  return (
    Number(b.defaultRoute) - Number(a.defaultRoute) ||
    Number(a.hostOnly) - Number(b.hostOnly) ||
    Number(a.expiring) - Number(b.expiring) ||
    a.subnet.family - b.subnet.family ||
    Number(isOneAddress(a.subnet)) - Number(isOneAddress(b.subnet)) ||
    compareSubnets(a.subnet, b.subnet)
  );
}

/**
 * The public network of a cluster of this node alone. Throws NO_PUBLIC_NETWORK, and USAGE where several interfaces lead
 * to networks and no default route tells which of them is meant. `--defer-ceph` refuses `--public-network`, so the
 * error then names another option.
 */
export function networkAlone(interfaces: readonly InterfaceFact[], defersCeph = false): string {
  const [best, ...others] = candidates(interfaces).sort(compareCandidates);
  if (best === undefined) {
    throw new MicrocephError(
      "NO_PUBLIC_NETWORK",
      "no interface of this node has an address that a cluster can use",
    );
  }
  const rivals = others.filter(
    ({ hostOnly, subnet, names }) =>
      !hostOnly && subnet.family === best.subnet.family && names.isDisjointFrom(best.names),
  );
  if (best.defaultRoute || rivals.length === 0) return best.subnet.text;
  const list = [best, ...rivals].map(({ subnet, names }) => `${subnet.text} (${[...names].join(", ")})`);
  const advice = defersCeph
    ? "choose one of this node's addresses with --microceph-ip"
    : `choose the network for Ceph, for example: --public-network ${best.subnet.text}`;
  throw new MicrocephError(
    "USAGE",
    `this node has no default route and is in several networks: ${list.join(", ")}; ${advice}`,
  );
}

/** The usable subnets of the own interfaces, as told to others: single addresses and those inside this host last. */
export function ownNetworks(interfaces: readonly InterfaceFact[]): string[] {
  return candidates(interfaces)
    .sort(
      (a, b) =>
        Number(a.hostOnly) - Number(b.hostOnly) ||
        Number(isOneAddress(a.subnet)) - Number(isOneAddress(b.subnet)) ||
        compareSubnets(a.subnet, b.subnet),
    )
    .map(({ subnet }) => subnet.text);
}

/**
 * Parses subnets (CIDR) of one family. Like Ceph, it accepts host bits, as in 192.0.2.11/24. The text is kept, because
 * scripts search ceph.conf for it. Throws USAGE.
 */
export function parseNetworks(list: string): string[] {
  const parts = list.split(",").map((part) => part.trim());
  const subnets = parts.map((part) => {
    const subnet = subnetOf(part);
    if (subnet !== undefined && !part.includes("%")) return subnet;
    throw new MicrocephError(
      "USAGE",
      `"${part.slice(0, 60)}" is not a subnet; use a value such as 192.0.2.0/24`,
    );
  });
  if (new Set(subnets.map(({ family }) => family)).size > 1) {
    throw new MicrocephError("USAGE", `${list}: the subnets must be all IPv4 or all IPv6`);
  }
  return parts;
}

/**
 * One subnet of this node, or a wider one around it, as where each host is given an address without neighbours (/32);
 * and, where other members stand elsewhere, theirs. Throws USAGE.
 */
export function checkNetworks(list: string, own: readonly string[]): void {
  const parts = parseNetworks(list);
  const ours = own.flatMap((text) => subnetOf(text) ?? []);
  const coversOwnSubnet = (part: string): boolean => {
    const subnet = subnetOf(part);
    return subnet !== undefined && ours.some((one) => subnetCovers(subnet, one));
  };
  if (!parts.some(coversOwnSubnet)) {
    throw new MicrocephError(
      "USAGE",
      `this node has no address in ${list} (its subnets are: ${own.join(", ") || "none"})`,
    );
  }
}

/** The subnets without host bits, so that two spellings can be compared. */
export function canonicalNetworks(list: string | null): string | undefined {
  return list
    ?.split(",")
    .map((part) => subnetOf(part.trim())?.text ?? part)
    .join(",");
}
