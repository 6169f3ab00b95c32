import { canonicalAddress } from "../../ids/address.ts";

/**
 * Where the local store lists the virtual IPs that this node may hold: one, or two while the address changes. They are
 * stored apart from any daemon's files, because neither address may ever be mistaken for one of this node's own.
 */
export const virtualAddressesKey = "ceph/ingress-addresses";

/** The virtual IPs that this node may hold, written as the kernel writes them. */
export function virtualAddresses(memory: { get(key: string): unknown }): ReadonlySet<string> {
  const stored = memory.get(virtualAddressesKey);
  const addresses = Array.isArray(stored) ? stored.filter((address) => typeof address === "string") : [];
  return new Set(addresses.map(canonicalAddress));
}
