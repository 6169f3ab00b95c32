import { monitorAddresses, speakV2Only } from "#ceph/config/monitor-address.ts";
import { hostOf, type PlacedMonitor } from "#ceph/plan/moves.ts";
import { quorumSize } from "#ceph/plan/quorum.ts";

export interface MonitorFacts {
  readonly monitors: readonly PlacedMonitor[];
  /** Public IP addresses of the members that stay in the cluster; the first are the most likely to get a monitor. */
  readonly candidates: readonly string[];
}

/** The endpoints of one monitor, or of a member that may get one. */
export type Endpoints = PlacedMonitor["addresses"];

/**
 * A kernel client tries one random address every 3 seconds and gives up after 60. With three monitors among ten
 * addresses, fewer than one mount in a thousand fails, and the setup's units retry.
 */
const longestList = 10;

export const hostsOf = (endpoints: Endpoints): string[] => endpoints.map(({ address }) => hostOf(address));

/**
 * The list to give to a client: today's monitors, then the members that would get one next. A client needs the list only
 * to find any one monitor; it then follows the live monitor map.
 */
export function monitorList({ monitors, candidates }: MonitorFacts): Endpoints[] {
  const running = new Set(monitors.flatMap(({ addresses }) => hostsOf(addresses)));
  const v2Only = speakV2Only(monitors);
  const future = candidates
    .filter((address) => !running.has(address))
    .slice(0, Math.max(0, longestList - monitors.length))
    .map((address) => monitorAddresses(address, v2Only));
  return [...monitors.map(({ addresses }) => addresses), ...future];
}

/** The monitors that a client with these IP addresses can find. */
export function knownMonitors(known: readonly string[], monitors: readonly PlacedMonitor[]): PlacedMonitor[] {
  return monitors.filter(({ addresses }) => hostsOf(addresses).some((host) => known.includes(host)));
}

/**
 * Whether a client that can find a monitor today might find none after the hosts with the addresses `vacated` give up
 * their monitors. `members` is the size of the cluster afterwards: a smaller cluster may drop further monitors.
 */
export function wouldStrand(
  known: readonly string[],
  { monitors, candidates }: MonitorFacts,
  change: { readonly vacated: readonly string[]; readonly members: number },
): boolean {
  if (knownMonitors(known, monitors).length === 0) return false;
  const vacating = knownMonitors(change.vacated, monitors);
  const remaining = monitors.filter((monitor) => !vacating.includes(monitor));
  const dropped = Math.max(0, remaining.length - quorumSize(change.members));
  if (knownMonitors(known, remaining).length > dropped) return false;
  // Any other host may end up with the monitors. Only those on today's list count, so a new list always lifts the refusal.
  return monitorList({ monitors, candidates })
    .flatMap(hostsOf)
    .some((host) => !change.vacated.includes(host) && !known.includes(host));
}
