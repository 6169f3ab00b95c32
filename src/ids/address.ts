import ipaddr from "ipaddr.js";
import { z } from "zod";

/** An IP address and nothing else: no zone, port or prefix. */
export const ipAddress = z.union([z.ipv4(), z.ipv6()], "must be an IP address, such as 192.0.2.7");
/** A subnet as people write it, 10.0.0.0/24 or fd00::/64. */
export const ipNetwork = z.union([z.cidrv4(), z.cidrv6()], "must be a subnet, such as 192.0.2.0/24");

export function isIpAddress(text: unknown): text is string {
  return ipAddress.safeParse(text).success;
}

/** An IP address as the system writes it (RFC 5952): people know several forms of one in IPv6. */
export function canonicalAddress(address: string): string {
  return address.includes(":")
    ? (URL.parse(`http://[${address}]`)?.hostname.slice(1, -1) ?? address)
    : address;
}

export type ParsedAddress = ipaddr.IPv4 | ipaddr.IPv6;

/**
 * Parses an IPv4 or IPv6 address, ignoring any `%zone`. Undefined if the text is not an address. Do not call
 * `ipaddr.parse` elsewhere: it accepts octal, hexadecimal and short IPv4 forms, rejects zones such as `%br-lan`, and
 * reads `::1.2.3.4` as an IPv4-mapped address.
 */
export function parseAddress(text: string): ParsedAddress | undefined {
  const [bare = ""] = text.split("%");
  return isIpAddress(bare) ? ipaddr.parse(canonicalAddress(bare)) : undefined;
}

/** The bytes of an address that `parseAddress` accepts. */
export function addressBytes(text: string): Uint8Array | undefined {
  const address = parseAddress(text);
  return address && Uint8Array.from(address.toByteArray());
}

/** Whether two addresses are of one family, and agree in their first `bits` bits. */
export function sharePrefix(one: ParsedAddress, other: ParsedAddress, bits: number): boolean {
  return one.kind() === other.kind() && one.match(other, bits);
}

export function isIpNetwork(text: unknown): text is string {
  return ipNetwork.safeParse(text).success;
}

/** An IP address with a port, as `hostPort` writes them together. */
export function isEndpoint(text: unknown): text is string {
  const parts = typeof text === "string" ? /^(?:\[([^\]]+:[^\]]*)\]|([^:]+)):(\d{1,5})$/.exec(text) : null;
  return parts !== null && Number(parts[3]) <= 65_535 && isIpAddress(parts[1] ?? parts[2]);
}
