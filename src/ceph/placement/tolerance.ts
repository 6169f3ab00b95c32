import type { Tolerance } from "./forecast.ts";

/** The host and rack of an OSD. An OSD without a host counts as its own host, and a host without a rack as its own rack. */
export interface Location {
  readonly host: string;
  readonly rack: string;
  /** Names that are unique in the cluster. By default, the OSD has a disk of its own. */
  readonly disks?: readonly string[] | undefined;
}

/** The OSDs that are up and have all objects of a placement group. */
export interface Copies {
  readonly serving: readonly number[];
  /** The serving OSDs without damage; null if any of them may hold the only intact copy of an object. */
  readonly intact: readonly number[] | null;
}

/** How many OSDs, disks, hosts or racks can fail while every placement group keeps at least `needed` intact copies. */
export function toleranceOf(
  groups: readonly Copies[],
  needed: number,
  locate: (osd: number) => Location,
): Tolerance {
  const worst = { osds: Infinity, disks: Infinity, hosts: Infinity, racks: Infinity };
  const criticalOsds = new Set<number>();
  const criticalDisks = new Map<string, Set<number>>();
  const disksOf = (osd: number): readonly string[] => locate(osd).disks ?? [`osd.${osd}`];
  const criticalHosts = new Set<string>();
  const criticalRacks = new Set<string>();
  for (const { serving, intact } of groups) {
    // Damage uses up the spare copies, but does not stop a group from serving.
    const isEnough = intact !== null && intact.length >= needed;
    const osds = isEnough ? intact : serving;
    const spare = isEnough ? intact.length - needed : Math.min(0, serving.length - needed);
    const disks = countBy(osds.flatMap(disksOf));
    const hosts = countBy(osds.map((osd) => locate(osd).host));
    const racks = countBy(osds.map((osd) => locate(osd).rack));
    worst.osds = Math.min(worst.osds, Math.max(-1, spare));
    // An OSD with several disks is counted for each of them, which can only lower the result.
    worst.disks = Math.min(worst.disks, failuresWithin(disks, spare));
    worst.hosts = Math.min(worst.hosts, failuresWithin(hosts, spare));
    worst.racks = Math.min(worst.racks, failuresWithin(racks, spare));
    if (spare <= 0) for (const osd of osds) criticalOsds.add(osd);
    for (const [disk, count] of disks) {
      if (count <= spare) continue;
      const users = criticalDisks.getOrInsertComputed(disk, () => new Set());
      for (const osd of osds) if (disksOf(osd).includes(disk)) users.add(osd);
    }
    for (const [host, count] of hosts) if (count > spare) criticalHosts.add(host);
    for (const [rack, count] of racks) if (count > spare) criticalRacks.add(rack);
  }
  return {
    ...worst,
    criticalOsds: [...criticalOsds].sort((a, b) => a - b),
    criticalDisks: [...criticalDisks.values()].map((users) => [...users].sort((a, b) => a - b)),
    criticalHosts: [...criticalHosts].sort(),
    criticalRacks: [...criticalRacks].sort(),
  };
}

function countBy(names: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

/**
 * How many failure domains can fail before a placement group has lost more than `spare` replicas. `counts` is the
 * number of replicas in each failure domain. The worst case is assumed: the domains with the most replicas fail first.
 */
function failuresWithin(counts: ReadonlyMap<string, number>, spare: number): number {
  if (spare < 0) return -1;
  let left = spare;
  let failures = 0;
  for (const count of [...counts.values()].sort((a, b) => b - a)) {
    left -= count;
    if (left < 0) break;
    failures += 1;
  }
  return failures;
}
