import { z } from "zod";
import { ipAddress } from "../../ids/address.ts";

/** The key under which a node stores the members that would get the next monitors. */
export const standbyKey = "ceph/standby-monitors";
/** The option `mon host` in ceph.conf is padded with standby members up to this number of hosts. */
export const listedHosts = 3;

export const standbyMonitors = z.array(z.object({ name: z.string(), address: ipAddress }));

/**
 * The addresses that `mon host` lists after the monitors. In a cluster of two, the only monitor can move to the other
 * member, and a client that has a copy of ceph.conf must still find it.
 */
export function standbyAddresses(stored: unknown, monitors: readonly { readonly name: string }[]): string[] {
  return (standbyMonitors.safeParse(stored).data ?? [])
    .filter(({ name }) => monitors.every((monitor) => monitor.name !== name))
    .slice(0, Math.max(0, listedHosts - monitors.length))
    .map(({ address }) => address);
}
