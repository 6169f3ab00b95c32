import { counted } from "#ids/counted.ts";

/** The daemons that are currently running, each by the handle of its host. */
export interface Serving {
  /** All monitors in the map, and those in quorum. */
  readonly monitors: readonly string[];
  readonly monitorsInQuorum: readonly string[];
  /** All voters, and the voters that are online. */
  readonly voters: readonly string[];
  readonly votersAlive: readonly string[];
  readonly managers: readonly string[];
  readonly metadataServers: readonly string[];
  /** How many metadata servers the file systems need. Even if this is 0, one metadata server counts as needed. */
  readonly ranks?: number;
}

const isMajority = (some: number, all: number): boolean => some * 2 > all;

/**
 * What the cluster would lack while these hosts are off, such as "a majority of voters". Empty if it could keep
 * working.
 */
export function missingWithout(serving: Serving, hosts: ReadonlySet<string>): string[] {
  const left = (names: readonly string[]): number => names.filter((name) => !hosts.has(name)).length;
  const ranks = Math.max(1, serving.ranks ?? 0);
  return [
    ...(isMajority(left(serving.monitorsInQuorum), serving.monitors.length)
      ? []
      : ["a majority of mon services"]),
    ...(isMajority(left(serving.votersAlive), serving.voters.length) ? [] : ["a majority of voters"]),
    ...(left(serving.managers) > 0 ? [] : ["1 mgr service"]),
    ...(left(serving.metadataServers) >= ranks ? [] : [counted(ranks, "mds service")]),
  ];
}
