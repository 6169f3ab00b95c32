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

export function isIpNetwork(text: unknown): text is string {
  return ipNetwork.safeParse(text).success;
}

/** An IP address with a port, as `hostPort` writes them together. */
export function isEndpoint(text: unknown): text is string {
  const parts = typeof text === "string" ? /^(?:\[([^\]]+:[^\]]*)\]|([^:]+)):(\d{1,5})$/.exec(text) : null;
  return parts !== null && Number(parts[3]) <= 65_535 && isIpAddress(parts[1] ?? parts[2]);
}
