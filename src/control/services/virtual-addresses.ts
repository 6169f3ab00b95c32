import { canonicalAddress } from "#ids/address.ts";

/**
 * The local store's key for the list of virtual IPs that this node may hold. The list has one address, or two while the
 * virtual IP is being changed. microcephd needs the list so that it never mistakes a virtual IP for one of this node's
 * own addresses. The list is therefore stored independently of the ingress daemons' files.
 */
export const virtualAddressesKey = "ceph/ingress-addresses";

/** The virtual IPs that this node may hold, in the kernel's canonical notation. */
export function virtualAddresses(store: { get(key: string): unknown }): ReadonlySet<string> {
  const stored = store.get(virtualAddressesKey);
  const addresses = Array.isArray(stored) ? stored.filter((address) => typeof address === "string") : [];
  return new Set(addresses.map(canonicalAddress));
}
