import { isIPv6 } from "node:net";
import { MicrocephError } from "#errors/microceph-error.ts";
import { canonicalAddress } from "#ids/address.ts";
import { subnetOf } from "#mesh/membership/cidr.ts";
import { addressIn } from "#node/network/interface-facts.ts";

/** A virtual IP and the prefix length of its network. */
export interface AddressWithPrefix {
  readonly vip: string;
  readonly prefix: number;
}

/**
 * Parses `192.0.2.10/24` or a bare address. A bare address keeps its previous prefix length, or else gets the prefix
 * length of the first of `networks` that contains it. Each network is a CIDR or a comma-separated list. Throws USAGE.
 */
export function parseVirtualIp(
  text: string,
  before: AddressWithPrefix | null,
  networks: readonly string[],
): AddressWithPrefix {
  const [given = "", bits] = text.split("/");
  const vip = canonicalAddress(given);
  if (bits === undefined) {
    if (before !== null && canonicalAddress(before.vip) === vip) return { vip, prefix: before.prefix };
    const network = networks.flatMap((list) => list.split(",")).find((one) => addressIn([vip], one) !== null);
    const prefix = network === undefined ? undefined : subnetOf(network.trim())?.prefix;
    if (prefix !== undefined) return hostAddress(vip, String(prefix));
    throw new MicrocephError(
      "USAGE",
      `this node has no address in the same subnet as ${vip}: add the prefix length, for example ${vip}/${isIPv6(vip) ? 64 : 24}`,
    );
  }
  return hostAddress(vip, bits);
}

/** Throws USAGE if the address is the network address or the broadcast address of its network. */
function hostAddress(vip: string, bits: string): AddressWithPrefix {
  const text = `${vip}/${bits}`;
  const subnet = subnetOf(text);
  // A network of one or two addresses has no network address and no broadcast address (RFC 3021).
  const hostBits = subnet === undefined ? 0 : subnet.bytes.length * 8 - subnet.prefix;
  if (
    subnet === undefined ||
    subnet.prefix === 0 ||
    (subnet.text === `${vip}/${subnet.prefix}` && hostBits > 1)
  ) {
    throw new MicrocephError(
      "USAGE",
      `${text} is a network address: choose an unused host address in that network`,
    );
  }
  if (
    !isIPv6(vip) &&
    hostBits > 1 &&
    (Buffer.from(vip.split(".").map(Number)).readUInt32BE() + 1) % 2 ** hostBits === 0
  ) {
    throw new MicrocephError(
      "USAGE",
      `${vip} is the broadcast address of ${subnet.text}: choose an unused host address`,
    );
  }
  return { vip, prefix: subnet.prefix };
}
