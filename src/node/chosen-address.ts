import { canonicalAddress } from "../ids/address.ts";
import type { InterfaceFact } from "../mesh/membership/cidr.ts";
import type { LocalStore } from "../state/store/local-store.ts";

const key = "chosen-address";

/** Remember `--microceph-ip`; undefined forgets it. */
export function chooseAddress(store: Pick<LocalStore, "put" | "delete">, address: string | undefined): void {
  if (address === undefined) store.delete(key);
  else store.put(key, canonicalAddress(address));
}

export function chosenAddress(store: Pick<LocalStore, "get">): unknown {
  return store.get(key);
}

/** The same interfaces, the chosen address marked as long as the host has it. */
export function markChosen(
  store: Pick<LocalStore, "get">,
  interfaces: readonly InterfaceFact[],
): InterfaceFact[] {
  const chosen = chosenAddress(store);
  return interfaces.map((one) => (one.address === chosen ? { ...one, chosen: true } : one));
}
