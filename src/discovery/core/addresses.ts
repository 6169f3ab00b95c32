import { addressBytes, parseAddress, sharePrefix } from "#ids/address.ts";

/** An address of this host, as `os.networkInterfaces()` reports it. */
export interface InterfaceAddress {
  readonly family: 4 | 6;
  readonly address: string;
  readonly prefix: number;
  /** The address is still valid, but should not be used for new connections (RFC 4862 section 5.5.4). */
  readonly deprecated?: boolean;
}

export function isLinkLocal(address: string): boolean {
  return address.startsWith("169.254.") || /^fe[89ab][0-9a-f]:/i.test(address);
}

/**
 * Whether an announced address may be dialled. Loopback, unspecified, multicast, broadcast and IPv4-mapped addresses
 * are refused, so that another host cannot direct us to ourselves or to a group.
 */
export function isDialable(address: string): boolean {
  const bytes = addressBytes(address);
  if (bytes === undefined) return false;
  const first = bytes[0] ?? 0;
  if (bytes.length === 4) return first !== 0 && first !== 127 && first < 224;
  if (first === 0xff) return false;
  return bytes.subarray(0, 10).some((byte) => byte !== 0);
}

/**
 * Selects the addresses of one interface that this node announces. For each address family, these are the routable
 * addresses. Link-local and deprecated addresses are announced only if the family has no other address. The rule must
 * match avahi's (`avahi_interface_address_is_relevant`): an avahi-daemon on this host announces the same host name, and
 * would treat a different list of addresses as a name conflict.
 *
 * The kernel's order is preserved, with the primary IPv4 address first, because a receiving node caches only the first
 * few addresses.
 */
export function announcedAddresses(addresses: readonly InterfaceAddress[]): string[] {
  return ([4, 6] as const).flatMap((family) => {
    const all = addresses.filter((one) => one.family === family);
    const preferred = all.filter(({ address, deprecated }) => !isLinkLocal(address) && deprecated !== true);
    return (preferred.length > 0 ? preferred : all).map(({ address }) => address);
  });
}

/** Whether the sender of a packet is on the link of an interface with these addresses. */
export function isOnLink(
  sender: string,
  interfaceName: string,
  addresses: readonly InterfaceAddress[],
): boolean {
  const [, scope] = sender.split("%");
  if (scope !== undefined) return scope === interfaceName;
  const from = parseAddress(sender);
  if (from === undefined) return false;
  return addresses.some(({ address, prefix }) => {
    const own = parseAddress(address);
    return own !== undefined && sharePrefix(own, from, prefix);
  });
}

/** Sorts addresses in the order for dialling: IPv4, then IPv6, and link-local addresses last. */
export function sortAddresses(addresses: Iterable<string>): string[] {
  const rank = (address: string): number => (isLinkLocal(address) ? 2 : 0) + (address.includes(":") ? 1 : 0);
  return [...new Set(addresses)].sort((one, other) => rank(one) - rank(other) || (one < other ? -1 : 1));
}
