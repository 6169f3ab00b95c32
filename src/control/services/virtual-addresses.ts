import { canonicalAddress } from "../../ids/address.ts";

/**
 * The key under which the local store lists the virtual IPs that this node may hold: one, or two while the address
 * changes. They are stored apart from any daemon's files, because they must never be mistaken for this node's own
 * addresses.
 */
export const virtualAddressesKey = "ceph/ingress-addresses";

/** The virtual IPs that this node may hold, in the kernel's canonical notation. */
export function virtualAddresses(store: { get(key: string): unknown }): ReadonlySet<string> {
  const stored = store.get(virtualAddressesKey);
  const addresses = Array.isArray(stored) ? stored.filter((address) => typeof address === "string") : [];
  return new Set(addresses.map(canonicalAddress));
}
