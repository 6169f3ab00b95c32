import type { Forecast, Tolerance } from "./forecast.ts";
import { toleranceOf } from "./tolerance.ts";

/** The hosts of one kind of daemon, and how many of these daemons the cluster needs. */
export interface Role {
  readonly hosts: readonly string[];
  readonly needed: number;
}

/** The daemons besides the OSDs without which I/O stops. Hosts are named by their CRUSH bucket. */
export interface Roles {
  readonly monitors: Role;
  /** The hosts of the metadata servers. `needed` is 0 while the cluster has no file system. */
  readonly metadataServers: Role;
  /** The voters that vote, without which no gateway can move to another host. */
  readonly voters?: Role | undefined;
  /** The rack of each host that has one, including hosts without disks. */
  readonly racks: ReadonlyMap<string, string>;
}

/** The failures that one kind of daemon, such as the monitors, can tolerate. */
export interface RoleTolerance extends Tolerance {
  /** What happens if too many of these daemons fail. */
  readonly effect: string;
}

/**
 * The placeholder rack of all hosts that have no zone. Such hosts might all be in the same place, so they are assumed
 * to fail together.
 */
const unknownRack = "(no zone)";

export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

export function roleTolerances({ monitors, metadataServers, voters, racks }: Roles): RoleTolerance[] {
  const roles = [
    { ...monitors, effect: "Ceph's monitors lose their quorum and all I/O stops" },
    { ...metadataServers, effect: "a file system has no metadata server and stops" },
    ...(voters
      ? [{ ...voters, effect: "the voters lose their quorum and no service can move to another host" }]
      : []),
  ];
  return roles
    .filter(({ needed }) => needed > 0)
    .map(({ hosts, needed, effect }) => {
      const serving = [...hosts.keys()];
      const tolerance = toleranceOf([{ serving, intact: serving }], needed, (index) => {
        const host = hosts[index] ?? "";
        return { host, rack: racks.get(host) ?? unknownRack };
      });
      return { ...tolerance, effect };
    });
}

/**
 * Whether rack failures are evaluated. That requires several racks, and every disk that holds data must be in a
 * rack.
 */
export function hasRacks({ osds }: Pick<Forecast, "osds">): boolean {
  const racks = new Set(osds.flatMap(({ groups, rack }) => (groups > 0 ? [rack] : [])));
  return racks.size > 1 && !racks.has(null);
}
