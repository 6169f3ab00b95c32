import type { NetworkInterfaceInfo } from "node:os";
import { announcedAddresses, type InterfaceAddress } from "./core/addresses.ts";
import type { LinkFacts } from "./core/discovery-core.ts";
import type { IsDeprecated } from "./deprecated-addresses.ts";

/** The result of `os.networkInterfaces()`. */
export type NetworkInterfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>;

/** One interface in one address family, which gets its own socket. */
export interface InterfaceLink extends LinkFacts {
  readonly family: 4 | 6;
  /** The interface's addresses in this family. A sender in one of their subnets is on this link. */
  readonly own: readonly InterfaceAddress[];
  /**
   * The addresses of this host's other interfaces in this family. A sender in one of their subnets is on another link.
   */
  readonly elsewhere: readonly InterfaceAddress[];
  /**
   * A value that changes whenever the socket must be reopened. The value changes if another network card has taken the
   * interface's name, or if the interface's primary IPv4 address has changed.
   */
  readonly socketKey: string;
}

/** Returns the links for announcing and browsing on the chosen interfaces (default: all), except loopback. */
export function linksOf(
  interfaces: NetworkInterfaces,
  chosen?: readonly string[],
  isDeprecated: IsDeprecated = () => false,
): InterfaceLink[] {
  return Object.entries(interfaces).flatMap(([name, list]) => {
    if (chosen !== undefined && !chosen.includes(name)) return [];
    const entries = (list ?? []).filter(({ internal }) => !internal);
    const all = entries
      .map(toAddress)
      .map((one) => (isDeprecated(name, one.address) ? { ...one, deprecated: true } : one));
    const others = Object.entries(interfaces)
      .flatMap(([other, addresses]) => (other === name ? [] : (addresses ?? [])))
      .map(toAddress);
    const announced = announcedAddresses(all);
    return ([4, 6] as const).flatMap((family) => {
      const own = all.filter((address) => address.family === family);
      const card = entries.map(({ mac, scopeid }) => `${mac}/${scopeid ?? 0}`).sort();
      const first = own[0];
      if (first === undefined) return [];
      const socketKey = [...new Set(card), family === 4 ? first.address : ""].join(" ");
      const elsewhere = others.filter((address) => address.family === family);
      const link = { id: `${name}/IPv${family}`, interface: name, family, addresses: announced };
      return [{ ...link, own, elsewhere, socketKey }];
    });
  });
}

function toAddress(info: NetworkInterfaceInfo): InterfaceAddress {
  const family = info.family === "IPv4" ? 4 : 6;
  const prefix = info.cidr === null ? (family === 4 ? 32 : 128) : Number(info.cidr.split("/")[1]);
  return { family, address: info.address, prefix };
}

/** Every address of this host, loopback included. */
export function allAddresses(interfaces: NetworkInterfaces): string[] {
  return Object.values(interfaces).flatMap((list) => (list ?? []).map(({ address }) => address));
}
