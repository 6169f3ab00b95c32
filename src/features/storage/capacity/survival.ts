import type { PoolForecast, Tolerance } from "#ceph/placement/forecast.ts";
import { majorityOf, type Role, type RoleTolerance, roleTolerances } from "#ceph/placement/roles.ts";
import { zoneOfRack } from "#ceph/plan/topology.ts";
import { lacksMajority } from "#features/cluster/services/system-disk/dependable-voters.ts";
import type { Survival } from "./contract.ts";
import { countOf, listed, poolList, singleHostText } from "./words.ts";

export interface Monitors {
  readonly total: number;
  /** A monitor has the name of its host's CRUSH bucket. */
  readonly inQuorum: readonly string[];
}

/** The daemons besides the OSDs on which I/O depends. */
export interface Daemons extends Monitors {
  readonly metadataServers?: Role | undefined;
  /** The voters that can be relied on. Omitted if that is every online voter, because the monitors run on the same hosts. */
  readonly voters?: Role | undefined;
  /** The rack of each host. Omitted unless every host with data is in a rack, and there are several racks. */
  readonly racks?: ReadonlyMap<string, string> | undefined;
  readonly slow?: SlowHosts | undefined;
}

/** The hosts whose system disks are slow, with all voters that can be relied on, whether they are slow or not. */
export interface SlowHosts {
  readonly hosts: readonly string[];
  readonly voters: Role;
}

/** Turns the name of a CRUSH host bucket into the name of the node. */
export type HostNames = (bucket: string) => string;

const blocked = { hosts: 0, disks: 0, text: "no failure: some I/O is blocked already", isBlocked: true };

export function unknownSurvival(reason: string): Survival {
  return { hosts: null, disks: null, text: `unknown: ${reason}`, reasons: [] };
}

export function blockedByHungDisks(osds: readonly number[]): Survival {
  return { ...blocked, reasons: osds.map((osd) => `a disk of osd.${osd} does not answer`) };
}

/** `label` names the full OSD. The reasons of `survival` are kept, because they say which failures would lose data. */
export function blockedByFullDisk(label: string, survival: Survival): Survival {
  return { ...blocked, reasons: [`writes are blocked, because ${label} is full`, ...survival.reasons] };
}

/** The further failures after which the I/O of these pools continues. Without `daemons`, only the OSDs count. */
export function survivalOf(
  pools: readonly PoolForecast[],
  daemons: Daemons | null,
  nameOf: HostNames,
): Survival {
  const survival = toleratedFailures(pools, daemons, nameOf);
  const slowHosts = daemons === null ? [] : neededSlowHosts(survival, daemons).map(nameOf).sort();
  if (slowHosts.length === 0) return survival;
  const text = `${survival.text}; the interruption can last minutes, because ${slowDisksText(slowHosts)}`;
  return { ...survival, text, slowHosts };
}

/** Limits the promise that a host can fail, if a service would stop with its host. */
export function exceptServices(
  survival: Survival,
  singleHostServices: Survival["singleHostServices"] = [],
): Survival {
  if (!survival.hosts || singleHostServices.length === 0) return survival;
  return {
    ...survival,
    text: `${survival.text}; but ${singleHostText(singleHostServices)}`,
    singleHostServices,
  };
}

export function slowDisksText(names: readonly string[]): string {
  return names.length === 1
    ? `the system disk of ${listed(names)} is slow`
    : `the system disks of ${listed(names)} are slow`;
}

/** The slow hosts that the majority of the monitors or of the voters would need after one of the tolerated failures. */
function neededSlowHosts({ hosts, racks = 0 }: Survival, daemons: Daemons): string[] {
  const { slow, total, inQuorum } = daemons;
  if (slow === undefined || !hosts) return [];
  const isNeeded = (role: Role): boolean =>
    roleTolerances({
      monitors: { ...role, hosts: role.hosts.filter((host) => !slow.hosts.includes(host)) },
      metadataServers: { hosts: [], needed: 0 },
      racks: daemons.racks ?? new Map(),
    }).some((fast) => fast.hosts < hosts || (racks > 0 && fast.racks < racks));
  const roles = [{ hosts: inQuorum, needed: majorityOf(total) }, slow.voters].filter(isNeeded);
  return slow.hosts.filter((host) => roles.some((role) => role.hosts.includes(host)));
}

function toleratedFailures(
  pools: readonly PoolForecast[],
  daemons: Daemons | null,
  nameOf: HostNames,
): Survival {
  const unreported = pools.filter(({ unknown }) => unknown > 0);
  if (unreported.length > 0)
    return unknownSurvival(`Ceph has no current report on parts of ${poolList(unreported)}`);
  const waiting = pools.filter(({ tolerates }) => tolerates.osds < 0);
  if (waiting.length > 0) {
    return { ...blocked, reasons: [`too few copies of some data in ${poolList(waiting)} are available`] };
  }
  const { hosts: running = [], needed = 0 } = daemons?.metadataServers ?? {};
  if (running.length < needed) {
    return { ...blocked, reasons: ["a file system has no metadata server"] };
  }
  if (daemons?.voters !== undefined && lacksMajority(daemons.voters))
    return unknownSurvival(
      "too few voters are voting and can write to their system disks, so no service can move to another host",
    );
  const roles = daemons === null ? [] : tolerancesOf(daemons);
  const all = [...roles, ...pools.map(({ tolerates }) => tolerates)];
  const least = (level: "hosts" | "racks"): number => Math.max(0, Math.min(...all.map((one) => one[level])));
  const hosts = least("hosts");
  const disks = Math.min(...pools.map(({ tolerates }) => tolerates.disks));
  const racks = daemons?.racks === undefined ? null : least("racks");
  const counts = { hosts, disks, ...(racks !== null && { racks }) };
  const reasonsFor = (criticalOf: (tolerance: Tolerance) => string[]): string[] =>
    roles.flatMap((role) =>
      criticalOf(role).length > 0 ? `if ${either(criticalOf(role))} fails, ${role.effect}` : [],
    );
  const risk = (criticalOf: (tolerance: Tolerance) => string[]): Pick<Survival, "risksData"> => ({
    risksData: pools.some(({ keepsData }) => criticalOf(keepsData).length > 0),
  });
  if (hosts > 0) {
    const text = `any ${countOf(hosts, "host")}`;
    if (racks !== 0) {
      return {
        ...counts,
        text: racks === null ? text : `${text}, or any ${countOf(racks, "rack")}`,
        reasons: [],
      };
    }
    const racksOf = ({ criticalRacks }: Tolerance): string[] =>
      criticalRacks.map((rack) => `rack ${zoneOfRack(rack)}`);
    const reasons = [...consequences(pools, racksOf), ...reasonsFor(racksOf)];
    return { ...counts, text: `${text}, but not ${either(all.flatMap(racksOf))}`, reasons, ...risk(racksOf) };
  }

  const hostsOf = ({ criticalHosts }: Tolerance): string[] => criticalHosts.map(nameOf);
  const osdsOf = diskNames(pools.flatMap(({ tolerates }) => tolerates.criticalDisks));
  const reasons = [...consequences(pools, disks > 0 ? hostsOf : osdsOf), ...reasonsFor(hostsOf)];
  if (disks === 0) {
    const osds = pools.flatMap(({ tolerates }) => osdsOf(tolerates));
    return { ...counts, text: `no failure of ${either(osds)}`, reasons, ...risk(osdsOf) };
  }
  return {
    ...counts,
    text: `any ${countOf(disks, "disk")}, but not host ${either(all.flatMap(hostsOf))}`,
    reasons,
    ...risk(hostsOf),
  };
}

/** Names a disk by its OSDs. The pools may use different OSDs of one disk, but must all give it the same name. */
function diskNames(all: Tolerance["criticalDisks"]): (tolerance: Tolerance) => string[] {
  const nameOf = (disk: readonly number[]): string => {
    const osds = new Set([...disk, ...all.filter((other) => other.some((id) => disk.includes(id))).flat()]);
    const names = [...osds].sort((a, b) => a - b).map((id) => `osd.${id}`);
    return names.length === 1 ? listed(names) : `the disk that ${listed(names)} share`;
  };
  return ({ criticalDisks }) => criticalDisks.map(nameOf);
}

function tolerancesOf({ total, inQuorum, metadataServers, voters, racks }: Daemons): RoleTolerance[] {
  return roleTolerances({
    monitors: { hosts: inQuorum, needed: majorityOf(total) },
    metadataServers: metadataServers ?? { hosts: [], needed: 0 },
    voters,
    racks: racks ?? new Map(),
  });
}

/** Separate sentences for the failures that can lose data, and for the failures that only block I/O. */
function consequences(
  pools: readonly PoolForecast[],
  criticalOf: (tolerance: Tolerance) => string[],
): string[] {
  const sentence = (
    namesOf: (pool: PoolForecast) => string[],
    effect: (pools: string) => string,
  ): string[] => {
    const affected = pools.filter((pool) => namesOf(pool).length > 0);
    return affected.length === 0
      ? []
      : [`if ${either(affected.flatMap(namesOf))} fails, ${effect(poolList(affected))}`];
  };
  const losing = (pool: PoolForecast): string[] => criticalOf(pool.keepsData);
  const isDamaged = ({ damaged }: PoolForecast): boolean => damaged.length > 0;
  const blocking = (pool: PoolForecast): string[] =>
    criticalOf(pool.tolerates).filter((name) => !losing(pool).includes(name));
  return [
    ...sentence(
      (pool) => (isDamaged(pool) ? losing(pool) : []),
      (names) => `data in ${names} can be lost, because a damaged copy has not been repaired`,
    ),
    ...sentence(
      (pool) => (isDamaged(pool) ? [] : losing(pool)),
      (names) => `some data in ${names} has no usable copy left`,
    ),
    ...sentence(blocking, (names) => `I/O to parts of ${names} stops, but no data is lost`),
  ];
}

function either(names: readonly string[]): string {
  return listed([...new Set(names)].sort(), "or");
}
