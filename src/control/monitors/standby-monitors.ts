import { z } from "zod";
import { ipAddress } from "#ids/address.ts";

/** The local store's key for the list of standby members: the members that would be chosen next to run a monitor. */
export const standbyKey = "ceph/standby-monitors";
/** The option `mon host` in ceph.conf is padded with standby members up to this number of hosts. */
export const listedHosts = 3;

export const standbyMonitors = z.array(z.object({ name: z.string(), address: ipAddress }));

/**
 * The addresses of members that run no monitor yet but may get one. `mon host` in ceph.conf lists them after the actual
 * monitors. In a cluster of two members, the only monitor can move to the other member, and a client with an old copy
 * of ceph.conf must still find the monitor there.
 */
export function standbyAddresses(stored: unknown, monitors: readonly { readonly name: string }[]): string[] {
  return (standbyMonitors.safeParse(stored).data ?? [])
    .filter(({ name }) => monitors.every((monitor) => monitor.name !== name))
    .slice(0, Math.max(0, listedHosts - monitors.length))
    .map(({ address }) => address);
}
