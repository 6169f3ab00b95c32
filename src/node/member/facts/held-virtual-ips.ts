import { networkInterfaces } from "node:os";
import { virtualAddresses } from "#control/services/virtual-addresses.ts";
import type { HeldVirtualIp } from "#state/document/cluster-document.ts";

/**
 * The virtual IPs that keepalived has assigned to this host. An address that is already listed in `before` keeps its
 * `since` timestamp.
 */
export function heldVirtualIps(
  memory: { get(key: string): unknown },
  before: readonly HeldVirtualIp[],
  now: number,
): HeldVirtualIp[] {
  const shared = [...virtualAddresses(memory)];
  if (shared.length === 0) return [];
  const assigned = Object.values(networkInterfaces()).flatMap((list = []) =>
    list.map(({ address }) => address),
  );
  return shared
    .filter((address) => assigned.includes(address))
    .map(
      (address) =>
        before.find((one) => one.address === address) ?? { address, since: new Date(now).toISOString() },
    );
}
