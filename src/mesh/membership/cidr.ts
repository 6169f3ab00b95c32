import { isIP } from "node:net";
import ipaddr from "ipaddr.js";
import { canonicalAddress, type ParsedAddress, parseAddress, sharePrefix } from "#ids/address.ts";

/** One address of a local network interface. */
export interface InterfaceFact {
  /** Interface name, such as eth0. */
  readonly name: string;
  readonly address: string;
  /** The address with its prefix length, such as 10.0.0.5/24. */
  readonly cidr: string;
  /** Whether the default route leaves through this interface. */
  readonly defaultRoute: boolean;
  /**
   * The interface leads only to this host's containers or virtual machines, as a bridge of Docker, libvirt or LXD does.
   */
  readonly hostOnly?: boolean;
  /** A deprecated or temporary (privacy) IPv6 address. A daemon that binds to it loses it within days. */
  readonly expiring?: boolean;
  /** The operator has configured this address as the node's address. */
  readonly chosen?: boolean;
  /** An address on the loopback interface. */
  readonly loopback?: boolean;
  readonly wireless?: boolean;
  /** The interface is the local end of a VPN. */
  readonly tunnel?: boolean;
  /** The kernel reaches this address's subnet through another interface, which has a lower route metric. */
  readonly standby?: boolean;
  /**
   * Set if Ceph uses this address, but the address is currently unavailable. The host is expected to get the address
   * back when the outage ends.
   */
  readonly outage?: "no-carrier" | "no-address";
  /**
   * True if the LAN may have been renumbered to this address's subnet. The sign of that is that the host has never had
   * an address in this subnet while it also had an address in Ceph's public network.
   */
  readonly newLan?: boolean;
}

/** A subnet in canonical form (10.0.0.0/24) with the bytes of its network address. */
export interface Subnet {
  readonly text: string;
  readonly family: 4 | 6;
  readonly bytes: readonly number[];
  readonly prefix: number;
}

function addressOf(text: string): ParsedAddress | undefined {
  // isIP accepts an IPv6 address with a zone (RFC 4007), and rejects any other text after the address.
  return isIP(text) === 0 ? undefined : parseAddress(text);
}

/** The subnet of an address in CIDR notation, or undefined if the text is not valid CIDR. */
export function subnetOf(cidr: string): Subnet | undefined {
  const [text = "", length = "", ...rest] = cidr.split("/");
  const address = addressOf(text);
  if (address === undefined || rest.length > 0 || !/^\d{1,3}$/.test(length)) return undefined;
  const [family, prefix] = [address.kind() === "ipv4" ? 4 : 6, Number(length)] as const;
  if (prefix > (family === 4 ? 32 : 128)) return undefined;
  const network = ipaddr[`IPv${family}`].networkAddressFromCIDR(`${address}/${prefix}`);
  return {
    text: `${canonicalAddress(String(network))}/${prefix}`,
    family,
    bytes: network.toByteArray(),
    prefix,
  };
}

function networkOf({ bytes }: Subnet): ParsedAddress {
  return ipaddr.fromByteArray([...bytes]);
}

const unusable = ["127.0.0.0/8", "169.254.0.0/16", "::1/128", "fe80::/10"].flatMap(
  (cidr) => subnetOf(cidr) ?? [],
);

/** Returns false for loopback and link-local subnets, which cannot connect the hosts of a cluster. */
export function canCarryCluster(subnet: Subnet): boolean {
  return !unusable.some((other) => sharePrefix(networkOf(other), networkOf(subnet), other.prefix));
}

/** Whether the subnet has only one address (/32 or /128), as is common for service and VPN addresses. */
export function isOneAddress({ prefix, bytes }: Subnet): boolean {
  return prefix === bytes.length * 8;
}

/** Whether every address of `inner` is in `outer`. */
export function subnetCovers(outer: Subnet, inner: Subnet): boolean {
  return outer.prefix <= inner.prefix && sharePrefix(networkOf(outer), networkOf(inner), outer.prefix);
}

export function subnetContains(subnet: Subnet, address: string): boolean {
  const parsed = addressOf(address);
  return parsed !== undefined && sharePrefix(networkOf(subnet), parsed, subnet.prefix);
}

/** Orders subnets by family (IPv4 first), then by address, and then by prefix length (widest first). */
export function compareSubnets(a: Subnet, b: Subnet): number {
  return a.family - b.family || Buffer.from(a.bytes).compare(Buffer.from(b.bytes)) || a.prefix - b.prefix;
}

/** The address and the public network of Ceph in a host-local cluster. */
export const hostLocalAddress = "127.0.0.1";
export const hostLocalNetwork = "127.0.0.0/8";

/** The reason why a loopback address or subnet is refused. */
export const hostLocalOnly = `is reachable only from this host. A node without a cluster can create a host-local cluster with: microceph cluster bootstrap --mon-ip ${hostLocalAddress}`;

/** Whether a cluster with this public network (comma-separated CIDRs) is reachable only from its own host. */
export function isHostLocal(networks: string | null): boolean {
  return (networks ?? "").split(",").every((part) => subnetOf(part.trim())?.text.startsWith("127."));
}
