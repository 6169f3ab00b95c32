import type { DiscoveredInstance, DiscoveryEvent } from "../service.ts";
import { isLinkLocal, sortAddresses } from "./addresses.ts";
import type { LinkInstance } from "./instance-view.ts";

export interface InstanceChange {
  readonly event: DiscoveryEvent;
  readonly instance: DiscoveredInstance;
}

/** What one link says of an instance. */
export interface LinkObservation extends LinkInstance {
  readonly instance: string;
  readonly interface: string;
  readonly lastSeen: number;
}

/** One instance over all links. The link that was told last decides where they differ. */
export function mergeObservations(
  observations: readonly LinkObservation[],
  firstSeen: number,
): DiscoveredInstance | null {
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
    firstSeen,
    lastSeen: Math.max(...observations.map((one) => one.lastSeen)),
  };
}

/** A link-local IPv6 address means nothing without the link. */
function scoped(address: string, interfaceName: string): string {
  return address.includes(":") && isLinkLocal(address) ? `${address}%${interfaceName}` : address;
}

/** The instances that are complete on at least one link. */
export class InstanceTable {
  readonly #instances = new Map<string, DiscoveredInstance>();

  /** Take in the present state of one instance; null changes nothing that anyone asks to be told of. */
  update(key: string, observations: readonly LinkObservation[], now: number): InstanceChange | null {
    const before = this.#instances.get(key);
    const after = mergeObservations(observations, before?.firstSeen ?? now);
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

  get(key: string): DiscoveredInstance | undefined {
    return this.#instances.get(key);
  }
}

function sameFacts(one: DiscoveredInstance, other: DiscoveredInstance): boolean {
  const facts = ({ instance, host, port, addresses, interfaces, txt }: DiscoveredInstance): string =>
    JSON.stringify([instance, host, port, addresses, interfaces, Object.entries(txt).sort()]);
  return facts(one) === facts(other);
}
