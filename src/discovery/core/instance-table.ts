import type { DiscoveredInstance, DiscoveryEvent } from "../service.ts";
import { isLinkLocal, sortAddresses } from "./addresses.ts";
import type { LinkInstance } from "./instance-view.ts";

export interface InstanceChange {
  readonly event: DiscoveryEvent;
  readonly instance: DiscoveredInstance;
}

/** An instance as it is seen on one named interface. */
export interface LinkObservation extends LinkInstance {
  readonly instance: string;
  readonly interface: string;
}

/** Merges the observations of one instance on all links. If they disagree, the most recent one wins. */
export function mergeObservations(observations: readonly LinkObservation[]): DiscoveredInstance | null {
  const newest = observations.reduce<LinkObservation | null>(
    (best, one) => (best === null || one.receivedAt > best.receivedAt ? one : best),
    null,
  );
  if (newest === null) return null;
  const addresses = observations.flatMap((one) =>
    one.addresses.map((address) => scoped(address, one.interface)),
  );
  return {
    instance: newest.instance,
    host: newest.host,
    port: newest.port,
    addresses: sortAddresses(addresses),
    interfaces: [...new Set(observations.map((one) => one.interface))].sort(),
    txt: { ...newest.txt },
  };
}

/** Appends `%interface` to a link-local IPv6 address, because such an address cannot be dialled without a scope. */
function scoped(address: string, interfaceName: string): string {
  return address.includes(":") && isLinkLocal(address) ? `${address}%${interfaceName}` : address;
}

/** The discovered instances for which at least one link has an SRV record, a TXT record and an address. */
export class InstanceTable {
  readonly #instances = new Map<string, DiscoveredInstance>();

  /**
   * Updates one instance from what each link currently knows about it. Returns the change to report to listeners, or
   * null if there is nothing to report.
   */
  update(key: string, observations: readonly LinkObservation[]): InstanceChange | null {
    const before = this.#instances.get(key);
    const after = mergeObservations(observations);
    if (after === null) {
      this.#instances.delete(key);
      return before === undefined ? null : { event: "lost", instance: before };
    }
    this.#instances.set(key, after);
    if (before === undefined) return { event: "seen", instance: after };
    return sameFacts(before, after) ? null : { event: "changed", instance: after };
  }

  list(): DiscoveredInstance[] {
    return [...this.#instances.values()];
  }
}

function sameFacts(one: DiscoveredInstance, other: DiscoveredInstance): boolean {
  const facts = ({ instance, host, port, addresses, interfaces, txt }: DiscoveredInstance): string =>
    JSON.stringify([instance, host, port, addresses, interfaces, Object.entries(txt).sort()]);
  return facts(one) === facts(other);
}
