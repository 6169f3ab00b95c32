import { isIP } from "node:net";
import { type InterfaceFact, subnetContains, subnetOf } from "./cidr.ts";

/**
 * Orders a node's addresses for dialling: IPv4, then IPv6, then link-local. Within each group, addresses in one of this
 * host's subnets come first. An address that this host also has would reach this host, so it comes last of all.
 */
export function dialOrder(addresses: readonly string[], own: readonly InterfaceFact[]): string[] {
  const subnets = own.flatMap(({ cidr, hostOnly }) => (hostOnly ? [] : (subnetOf(cidr) ?? [])));
  return addresses
    .toSorted()
    .map((address) => ({
      address,
      here: Number(own.some((one) => one.address === address)),
      near: Number(subnets.some((subnet) => subnetContains(subnet, address))),
    }))
    .sort((a, b) => a.here - b.here || rank(a.address) - rank(b.address) || b.near - a.near)
    .map(({ address }) => address);
}

function rank(address: string): number {
  const plain = address.split("%")[0] ?? "";
  if (plain.startsWith("169.254.") || /^fe[89ab]/i.test(plain)) return 2;
  return isIP(plain) === 4 ? 0 : 1;
}
