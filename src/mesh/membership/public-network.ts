import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { maxListedNetworks } from "../lobby/messages.ts";
import {
  canCarryCluster,
  compareSubnets,
  hostLocalOnly,
  type InterfaceFact,
  isHostLocal,
  isOneAddress,
  type Subnet,
  subnetContains,
  subnetCovers,
  subnetOf,
} from "./cidr.ts";

/** The address at which a node was reached, and the subnets that it reports. */
export interface ReachedNode {
  readonly peer: PeerId;
  readonly address: string;
  /**
   * The subnets (CIDR) that the node reported. If the list is empty, only `address` shows which subnet the node is in.
   */
  readonly networks: readonly string[];
}

export interface NetworkChoice {
  /** CIDR. */
  readonly network: string;
  /** The nodes that are in this subnet. */
  readonly nodes: readonly PeerId[];
}

/** A subnet that the cluster could use, with the local interfaces that have an address in it. */
interface Candidate {
  readonly subnet: Subnet;
  readonly names: ReadonlySet<string>;
  readonly addresses: readonly string[];
  readonly defaultRoute: boolean;
  readonly hostOnly: boolean;
  /** All local addresses in the subnet are about to expire, as after an IPv6 prefix change. */
  readonly expiring: boolean;
}

/**
 * The interface through which an address is reached: the zone of a link-local address, or else the interface with the
 * longest matching prefix, as in routing.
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
 * Chooses the public network of a new cluster: the subnet in which the founder sees the most other nodes. In a tie, the
 * subnet of the default route wins, then a subnet that leads to other hosts, and then the subnet with the lowest
 * address. If hosts on one LAN have different prefix lengths, the result is the narrowest subnet that contains all
 * these hosts. Returns undefined if no subnet contains any of the nodes.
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

/**
 * Whether a node is in the subnet. That is the case if the node reports the subnet. It is also the case if the node was
 * reached at an address in the subnet, and its reported subnets do not contradict that.
 */
function isOn({ address, networks }: ReachedNode, subnet: Subnet): boolean {
  if (networks.includes(subnet.text)) return true;
  if (!subnetContains(subnet, address)) return false;
  const enclosing = networks
    .flatMap((text) => subnetOf(text) ?? [])
    .filter((one) => subnetContains(one, address));
  // None of the node's reported subnets contains the address at which the node was reached. Still count the node as
  // being in `subnet` if it reported no subnets at all, or so many that its list may have been truncated.
  if (enclosing.length === 0) return networks.length === 0 || networks.length >= maxListedNetworks;
  return enclosing.some((wider) => subnetCovers(wider, subnet));
}

/**
 * Returns further candidates for Ceph's public network, taken from the subnets that other nodes report. A reported
 * subnet qualifies if it lies inside one of this node's subnets and contains this node's address.
 */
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
    // Treat an address on the loopback interface as host-only. A cluster uses such an address only if the operator
    // explicitly specifies the address's network.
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
 * Chooses the public network of a single-node cluster.
 *
 * Throws NO_PUBLIC_NETWORK if there is no usable subnet. Throws USAGE if several interfaces qualify and none of them
 * has the default route. The USAGE error normally suggests the option `--public-network`. Set `defersCeph` if the user
 * passed `--defer-ceph`, which cannot be combined with that option. The error then suggests `--microceph-ip` instead.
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

/**
 * This node's usable subnets, as it reports them to other nodes. Subnets with a single address (/32 or /128), and
 * subnets that lead only to this host's containers or virtual machines, come last.
 */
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
 * Parses a comma-separated list of subnets (CIDR), which must be all IPv4 or all IPv6. Like Ceph, it accepts host bits,
 * as in 192.0.2.11/24. Each subnet is returned as it was written, because scripts search ceph.conf for that text.
 * Throws USAGE.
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
 * Throws USAGE unless at least one network in `list` contains one of this node's subnets (`own`). A listed network may
 * be wider than the node's subnet, for example if each host has a /32 address. The list may also contain networks that
 * only other members are in.
 */
export function checkNetworks(list: string, own: readonly string[]): void {
  const parts = parseNetworks(list);
  const loopback = parts.find(isHostLocal);
  if (loopback !== undefined) throw new MicrocephError("USAGE", `${loopback} ${hostLocalOnly}`);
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

/**
 * Clears the host bits of each subnet in a comma-separated list, so that two lists can be compared as text. For
 * example, 192.0.2.11/24 becomes 192.0.2.0/24.
 */
export function canonicalNetworks(list: string | null): string | undefined {
  return list
    ?.split(",")
    .map((part) => subnetOf(part.trim())?.text ?? part)
    .join(",");
}
