import type { Logger } from "pino";
import { accessKey } from "#control/ceph-node.ts";
import { cephAccess } from "#control/decisions.ts";
import { virtualAddresses } from "#control/services/virtual-addresses.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { hostLocalAddress, type InterfaceFact } from "#mesh/membership/cidr.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { addressHistory, reviseAddresses } from "./address-history.ts";
import { markChosen } from "./chosen-address.ts";
import { recentInterfaceFacts } from "./interface-facts.ts";
import { linkState } from "./link-state.ts";

const historyKey = "address-history";
const cephNetworks = cephAccess.pick({ publicNetwork: true, clusterNetwork: true });

/**
 * This node's own addresses: those that the kernel lists except the virtual IP, plus those that an outage has removed
 * temporarily.
 */
export function ownInterfaces(
  listed: readonly InterfaceFact[],
  { store, log }: { readonly store: Pick<LocalStore, "get" | "put">; readonly log: Logger },
): InterfaceFact[] {
  const shared = virtualAddresses(store);
  const live = listed.filter(({ address }) => !shared.has(address));
  const networks = cephNetworks.safeParse(store.get(accessKey)).data;
  if (networks === undefined) return markChosen(store, live);
  const before = addressHistory.safeParse(store.get(historyKey)).data ?? null;
  const { history, interfaces } = reviseAddresses(before, { ...networks, live, linkState });
  if (history !== null && JSON.stringify(history) !== JSON.stringify(before)) {
    try {
      store.put(historyKey, history);
    } catch (error) {
      // The error is logged only at debug level. A full disk is reported elsewhere, and the write is retried the next
      // time that the interfaces are read.
      log.debug({ error: messageOf(error) }, "could not store this node's addresses");
    }
  }
  return markChosen(store, interfaces);
}

const hostLocalInterface: InterfaceFact = {
  name: "lo",
  address: hostLocalAddress,
  cidr: `${hostLocalAddress}/8`,
  defaultRoute: false,
  loopback: true,
  chosen: true,
};

/**
 * Returns a function that gives the result of `ownInterfaces`, cached (see `recentInterfaceFacts`). A
 * host-local node also has the loopback address, and keeps no history of the networks that it visits.
 */
export function recentOwnInterfaces(
  only: readonly string[] | undefined,
  steadyNow: () => number,
  deps: { readonly store: LocalStore; readonly log: Logger; readonly isHostLocal: () => boolean },
): () => readonly InterfaceFact[] {
  const own = (facts: InterfaceFact[]): InterfaceFact[] =>
    deps.isHostLocal() ? [hostLocalInterface, ...facts] : ownInterfaces(facts, deps);
  return recentInterfaceFacts(only, steadyNow, own, () => deps.store.version);
}
