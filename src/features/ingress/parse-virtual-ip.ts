import { isIPv6 } from "node:net";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { canonicalAddress } from "../../ids/address.ts";
import { subnetOf } from "../../mesh/membership/cidr.ts";
import { addressIn } from "../../node/interface-facts.ts";

/** A common address, and the bits of its network. */
export interface AddressWithPrefix {
  readonly vip: string;
  readonly prefix: number;
}

/**
 * What is meant by `192.0.2.10/24`, or by the address alone: then it keeps the bits that it had, or has those of the
 * first of these networks (CIDR, each may be a comma list) that it lies in. Throws USAGE.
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
    const near = networks.flatMap((list) => list.split(",")).find((one) => addressIn([vip], one) !== null);
    const prefix = near === undefined ? undefined : subnetOf(near.trim())?.prefix;
    if (prefix !== undefined) return hostAddress(vip, String(prefix));
    throw new MicrocephError(
      "USAGE",
      `this node has no address in the same subnet as ${vip}: add the prefix length, for example ${vip}/${isIPv6(vip) ? 64 : 24}`,
    );
  }
  return hostAddress(vip, bits);
}

/** Throws USAGE for an address that no host may have in its network. */
function hostAddress(vip: string, bits: string): AddressWithPrefix {
  const text = `${vip}/${bits}`;
  const subnet = subnetOf(text);
  // Networks of one or two addresses have none for themselves (RFC 3021).
  const spare = subnet === undefined ? 0 : subnet.bytes.length * 8 - subnet.prefix;
  if (
    subnet === undefined ||
    subnet.prefix === 0 ||
    (subnet.text === `${vip}/${subnet.prefix}` && spare > 1)
  ) {
    throw new MicrocephError(
      "USAGE",
      `${text} is a network address: choose an unused host address in that network`,
    );
  }
  if (
    !isIPv6(vip) &&
    spare > 1 &&
    (Buffer.from(vip.split(".").map(Number)).readUInt32BE() + 1) % 2 ** spare === 0
  ) {
    throw new MicrocephError(
      "USAGE",
      `${vip} is the broadcast address of ${subnet.text}: choose an unused host address`,
    );
  }
  return { vip, prefix: subnet.prefix };
}
