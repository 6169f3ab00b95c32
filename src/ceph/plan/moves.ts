import type { Handle, PeerId } from "#ids/ids.ts";
import type { MonitorAddress } from "../command/commands.ts";

/** A member, with the facts that are needed to plan changes of monitor addresses. */
export interface Host {
  readonly peer: PeerId;
  readonly handle: Handle;
  readonly alive: boolean;
  /** All addresses that the member has published, without ports. */
  readonly addresses: readonly string[];
}

/** A monitor in the last known monitor map. */
export interface PlacedMonitor {
  readonly name: string;
  readonly addresses: readonly MonitorAddress[];
}

/** The monitors whose host is online but no longer has any of the monitor's addresses in the map. */
export function movedMonitors(
  monitors: readonly PlacedMonitor[],
  hosts: readonly Host[],
): { readonly name: Handle; readonly host: Host }[] {
  return monitors.flatMap(({ name, addresses }) => {
    const host = hosts.find(({ handle }) => handle === name);
    if (host === undefined || !host.alive || host.addresses.length === 0) return [];
    const known = addresses.map(({ address }) => hostOf(address));
    return host.addresses.some((address) => known.includes(address)) ? [] : [{ name: host.handle, host }];
  });
}

/**
 * Whether a monitor's host has changed its address, and the online hosts that kept their addresses are not a majority.
 * A quorum may still exist, because a moved monitor can open connections, but it ends when that monitor restarts.
 */
export function lacksMajorityAfterMove(monitors: readonly PlacedMonitor[], hosts: readonly Host[]): boolean {
  const moved = movedMonitors(monitors, hosts).length;
  const offline = monitors.filter(({ name }) => !hosts.some(({ handle, alive }) => alive && handle === name));
  return moved > 0 && (moved + offline.length) * 2 >= monitors.length;
}

/** The host of `10.0.0.1:3300` or `[fd00::1]:3300`. */
export function hostOf(address: string): string {
  const bracketed = /^\[(.*)\]:\d+$/.exec(address)?.[1];
  return bracketed ?? address.replace(/:\d+$/, "");
}

export interface RenumberFacts {
  readonly monitors: readonly PlacedMonitor[];
  readonly hosts: readonly Host[];
  /** The candidates for the public network, as CIDRs. The current network comes first. */
  readonly networks: readonly string[];
  /** Returns the first of the addresses that is in the network, or null. */
  readonly addressIn: (addresses: readonly string[], network: string) => string | null;
  /** Milliseconds for which the addresses of all monitors' hosts have been the same. */
  readonly stableMs: number;
}

export interface Renumbering {
  readonly publicNetwork: string;
  /**
   * All monitors with their new addresses. The address is null if the host is offline, and that monitor keeps
   * its old address.
   */
  readonly places: readonly {
    readonly name: string;
    readonly peer: PeerId | null;
    readonly address: string | null;
  }[];
}

export interface RenumberPlan {
  readonly next: Renumbering | null;
  readonly reasons: readonly string[];
}

/**
 * The hosts' addresses must be unchanged for `settleMs` before the monitors move to new addresses. If a monitor's host
 * is still offline, the longer `allMs` applies.
 */
const settleMs = 10_000;
const allMs = 60_000;

/**
 * Plans moving all monitors to new addresses at once, for when no majority can form at the old addresses. A host counts
 * as moved only if the host itself reports that it no longer has the old address, so a network partition never triggers
 * a move. A majority of the monitors' hosts must be online.
 */
export function planRenumbering(facts: RenumberFacts): RenumberPlan {
  const { monitors, hosts } = facts;
  const wait = (reason: string): RenumberPlan => ({ next: null, reasons: [reason] });
  const moved = movedMonitors(monitors, hosts);
  if (moved.length === 0) return { next: null, reasons: [] };
  const present = hosts.filter(({ handle, alive }) => alive && monitors.some(({ name }) => name === handle));
  const isMajority = (count: number): boolean => count * 2 > monitors.length;
  const names = moved.map(({ name }) => name).join(", ");
  if (!lacksMajorityAfterMove(monitors, hosts)) {
    return wait(
      `the address of ${names} changed; waiting for an answer from the monitors that kept their addresses, because they can update the monitor map`,
    );
  }
  if (!isMajority(present.length)) {
    return wait(
      `the address of ${names} changed; the monitors cannot switch to the new addresses until a majority of their hosts is online, and only ${present.length} of ${monitors.length} hosts are online`,
    );
  }
  if (facts.stableMs < settleMs)
    return wait(`the address of ${names} has just changed; waiting for the addresses to settle`);
  if (present.length < monitors.length && facts.stableMs < allMs) {
    return wait(`the address of ${names} changed; waiting for the other monitor hosts to come online`);
  }
  const publicNetwork = sharedNetwork(facts, present);
  if (publicNetwork === undefined) {
    return wait(
      `the address of ${names} changed; the monitors cannot switch addresses automatically, because their hosts have no new subnet in common. Restore the old network, or specify the new subnet: microceph cluster network set --public SUBNET --move`,
    );
  }
  const places = monitors.map(({ name }) => {
    const host = present.find(({ handle }) => handle === name);
    const address = host === undefined ? null : facts.addressIn(host.addresses, publicNetwork);
    return { name, peer: address === null ? null : (host?.peer ?? null), address };
  });
  const taken = places.flatMap(({ address }) => address ?? []);
  if (new Set(taken).size < taken.length)
    return wait(`the address of ${names} changed; two monitor hosts report the same address`);
  return {
    next: { publicNetwork, places },
    reasons: [`the address of ${names} changed, and too few monitors are reachable at their old addresses`],
  };
}

/**
 * The first network in which every host has an address. A network in which the hosts' addresses all differ is
 * preferred. If several hosts have the same address, the network is probably a host-local bridge, which does not
 * connect the hosts.
 */
function sharedNetwork(
  { networks, addressIn }: Pick<RenumberFacts, "networks" | "addressIn">,
  hosts: readonly Host[],
): string | undefined {
  const shared = networks.flatMap((network) => {
    const found = hosts.flatMap(({ addresses }) => addressIn(addresses, network) ?? []);
    return found.length === hosts.length ? [{ network, distinct: new Set(found).size === found.length }] : [];
  });
  return (shared.find(({ distinct }) => distinct) ?? shared[0])?.network;
}

/**
 * Plans a monitor map that lists only the surviving monitors. This applies if an operator has declared so many monitor
 * hosts lost that the survivors are not a majority. Nothing is planned while another monitor's host is offline and has
 * not been declared lost.
 */
export function planRebuild(facts: RenumberFacts & { readonly lost: ReadonlySet<PeerId> }): RenumberPlan {
  const { monitors, hosts, lost } = facts;
  const wait = (reason: string): RenumberPlan => ({ next: null, reasons: [reason] });
  const hostNamed = (name: string): Host | undefined => hosts.find(({ handle }) => handle === name);
  const left = monitors.flatMap(({ name }) => {
    const host = hostNamed(name);
    return host?.alive ? [host] : [];
  });
  const gone = monitors.filter(({ name }) => {
    const host = hostNamed(name);
    return host !== undefined && !host.alive && lost.has(host.peer);
  });
  if (gone.length === 0 || left.length * 2 > monitors.length) return { next: null, reasons: [] };
  const names = gone.map(({ name }) => name).join(", ");
  if (left.length === 0)
    return wait(
      `the monitors cannot be recovered, because an operator declared ${names} lost and no other monitor host is online`,
    );
  if (left.length + gone.length < monitors.length) {
    return wait(`an operator declared ${names} lost; waiting for the other monitor hosts to come online`);
  }
  const publicNetwork = sharedNetwork(facts, left);
  if (publicNetwork === undefined)
    return wait(
      "the surviving monitor hosts have no subnet in common that Ceph is allowed to use; restore their addresses in the public network",
    );
  const places = left.map(({ handle, peer, addresses }) => ({
    ...{ name: handle, peer },
    address: facts.addressIn(addresses, publicNetwork),
  }));
  return {
    next: { publicNetwork, places },
    reasons: [`an operator declared ${names} permanently lost during a recovery of the cluster`],
  };
}

export interface ClusterNetworkFacts extends Pick<RenumberFacts, "addressIn"> {
  readonly hosts: readonly (Host & { readonly hasOsds?: boolean })[];
  /** The public network before the monitors move. */
  readonly publicNetwork: string | null;
}

/**
 * Whether the cluster network is still usable after the hosts' addresses have changed. Only OSDs use that network, and
 * an OSD cannot start without an address in it. If at least half of the storage hosts are still in a network apart from
 * the former LAN, that network has not changed, and the other hosts have a fault of their own.
 */
export function keepsClusterNetwork(network: string, facts: ClusterNetworkFacts): boolean {
  const { hosts, addressIn, publicNetwork } = facts;
  const isConnectedApart = ({ addresses }: Host): boolean => {
    const address = addressIn(addresses, network);
    return address !== null && (publicNetwork === null || addressIn([address], publicNetwork) === null);
  };
  // The last address of an offline host in the former public network is probably gone too.
  const isConnected = (host: Host): boolean =>
    host.alive ? addressIn(host.addresses, network) !== null : isConnectedApart(host);
  const storage = hosts.filter(({ alive, hasOsds }) => alive && hasOsds);
  return (
    hosts.some(isConnected) &&
    (storage.every(isConnected) || storage.filter(isConnectedApart).length * 2 >= storage.length)
  );
}
