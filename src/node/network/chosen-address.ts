import { canonicalAddress } from "#ids/address.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import type { LocalStore } from "#state/store/local-store.ts";

const key = "chosen-address";

/** Stores the address given with `--microceph-ip`. Undefined deletes the stored address. */
export function chooseAddress(store: Pick<LocalStore, "put" | "delete">, address: string | undefined): void {
  if (address === undefined) store.delete(key);
  else store.put(key, canonicalAddress(address));
}

/**
 * Returns the interfaces, with `chosen` set on the address that the operator gave with `--microceph-ip`, if the host
 * still has that address.
 */
export function markChosen(
  store: Pick<LocalStore, "get">,
  interfaces: readonly InterfaceFact[],
): InterfaceFact[] {
  const chosen = store.get(key);
  return interfaces.map((one) => (one.address === chosen ? { ...one, chosen: true } : one));
}
