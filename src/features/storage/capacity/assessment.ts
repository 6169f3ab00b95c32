import { applyChanges, ruleNamed } from "#ceph/placement/changes.ts";
import { domainsOf } from "#ceph/placement/crush-tree.ts";
import { evaluateNow } from "#ceph/placement/evaluate.ts";
import type { Forecast, PoolForecast } from "#ceph/placement/forecast.ts";
import { hasRacks, type Role } from "#ceph/placement/roles.ts";
import { rackOf } from "#ceph/plan/topology.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, mention, say, type Text, withCommand, worded } from "#health/text.ts";
import { autoscalerStopped } from "./autoscaler.ts";
import type { Capacity, PoolCapacity, Space, Survival } from "./contract.ts";
import type { DeletedObjects } from "./deleted-objects.ts";
import { type Enlargement, enlargedDisks, enlargementFindings } from "./enlarged-disks.ts";
import { fullnessFindings } from "./fullness.ts";
import { exceptOverflow, keptEmptyFindings, overflowFindings } from "./overflow.ts";
import {
  hostPlaceFindings,
  missingZoneFindings,
  rackExposureFindings,
  strayHostsOf,
} from "./rack-findings.ts";
import type { Reading } from "./reading.ts";
import { singleCopyFindings } from "./single-copies.ts";
import { estimateSnapshotBytes } from "./snapshot-space.ts";
import { SpaceView } from "./space.ts";
import type { Daemons, SlowHosts } from "./survival.ts";
import {
  blockedByFullDisk,
  blockedByHungDisks,
  exceptServices,
  type HostNames,
  type Monitors,
  survivalOf,
  unknownSurvival,
} from "./survival.ts";
import { unusedBytesOf, unusedSpaceFindings } from "./unused-space.ts";
import { listed, percent, poolList } from "./words.ts";

/** What this member knows now, which may be newer than the reading. */
export interface LiveFacts {
  /** Why the reading cannot be trusted; null if it can. */
  readonly doubt: string | null;
  readonly monitors: Monitors;
  /** The voters that can be relied on; omitted if that is every online voter. */
  readonly voters?: Role | undefined;
  /** Omitted if no system disk is slow. */
  readonly slow?: SlowHosts | undefined;
  /** The names of the online members that cannot reach another online member, or that it cannot reach. */
  readonly brokenLinkEnds?: readonly string[];
  readonly downOsds: readonly number[];
  /** The OSDs whose disks hang. Until such an OSD is down, the requests to its placement groups wait. */
  readonly hungOsds?: readonly number[];
  /** The members, by the name of their CRUSH bucket. */
  readonly members: readonly {
    readonly handle: string;
    readonly name: string;
    readonly alive: boolean;
    readonly zone?: string | null;
  }[];
  /** True if an operator has set a failure domain that is narrower than racks. */
  readonly ignoresRacks?: boolean;
  /** The size of the files in the recycle bins of all shares. */
  readonly recycledBytes?: number;
  readonly deletedObjects?: DeletedObjects | undefined;
  /** The shares that have a held snapshot. */
  readonly heldShares?: readonly string[];
  /** True if Ceph warns of a pool with one copy, which the owner can turn off, and copies follow the hardware. */
  readonly warnsOfSingleCopy?: boolean;
  readonly singleHostServices?: Survival["singleHostServices"];
  readonly enlargements?: readonly Enlargement[];
}

export interface Assessment {
  readonly report: Capacity;
  readonly findings: readonly Condition[];
}

/** Long enough to order and install a disk. */
const warningDays = 14;

export function unknownAssessment(reason: string): Assessment {
  const survives = unknownSurvival(reason);
  return { report: { asOf: null, survives, space: null, osds: [], pools: [], hosts: [] }, findings: [] };
}

export function hostNames({ members }: Pick<LiveFacts, "members">): HostNames {
  const names = new Map(members.map(({ handle, name }) => [handle, name]));
  return (bucket) => names.get(bucket) ?? bucket;
}

/** Derives every promise and every capacity finding from the placement model. */
export function assess(
  reading: Reading,
  live: LiveFacts,
  growthPerDay: (pool: number) => number | null,
): Assessment {
  const { snapshot, hasUsage } = reading;
  const nameOf = hostNames(live);
  const now = new SpaceView(snapshot, evaluateNow(snapshot, live.downOsds, racksOf(live)), nameOf);
  const settled =
    reading.settled && new SpaceView(applyChanges(snapshot, reading.newPool), reading.settled, nameOf);
  const usageDoubt =
    live.doubt ?? doubtAboutQuorum(live.monitors) ?? (hasUsage ? null : "no Ceph manager is reachable");
  const view = reading.newPool.length > 0 && settled !== null ? settled : now;
  const doubt =
    usageDoubt ?? doubtAboutOsds(view, now, live) ?? doubtAboutRacks(now) ?? doubtAboutLinks(live);

  const spaceOf = (from: SpaceView, pool: PoolForecast): Space => {
    const current = { ...from.spaceOf(pool), fullAt: from.fullAt(pool, growthPerDay, reading.at) };
    if (usageDoubt !== null) return { ...current, writableBytes: null, limit: usageDoubt, fullAt: null };
    // While data moves, an OSD may be about to receive more than it holds now.
    const later = settled?.forecast.pools.find(({ id }) => id === pool.id);
    const { writableBytes = null, limit = "" } = (later && settled?.spaceOf(later)) ?? {};
    const isLess = writableBytes !== null && writableBytes < (current.writableBytes ?? 0);
    return isLess ? { ...current, writableBytes, limit: `after data has moved, ${limit}` } : current;
  };
  const promise = (pools: readonly PoolForecast[], daemons: Daemons | null): Survival => {
    const waitedFor = (live.hungOsds ?? []).filter(
      (osd) =>
        !live.downOsds.includes(osd) && pools.some(({ mapping }) => mapping.some((set) => set.includes(osd))),
    );
    if (waitedFor.length > 0) return blockedByHungDisks(waitedFor);
    return doubt === null ? survivalOf(pools, daemons, nameOf) : unknownSurvival(doubt);
  };
  const unlessFull = (pools: readonly PoolForecast[], survival: Survival): Survival => {
    const [full] = pools.flatMap((pool) => now.fullOsdOf(pool) ?? []);
    return full === undefined || doubt !== null ? survival : blockedByFullDisk(now.label(full), survival);
  };

  const existing = now.clientPools();
  const pools = now.forecast.pools.map((pool): PoolCapacity => {
    const domain = domainsOf(ruleNamed(snapshot, pool.rule)).at(-1) ?? "osd";
    const storedBytes = hasUsage ? (now.factsOf(pool)?.storedBytes ?? null) : null;
    return {
      ...spaceOf(now, pool),
      pool: pool.name,
      size: pool.size,
      erasure: pool.erasure,
      failure_domain: domain,
      places: new Set(now.osdsOf(pool).flatMap(({ id }) => now.tree.above(id, domain) ?? [])).size,
      internal: !existing.includes(pool),
      storedBytes,
      snapshotBytes: estimateSnapshotBytes(storedBytes, reading.snapshotFractions?.get(pool.id)),
      growthBytesPerDay: growthPerDay(pool.id),
      survives: unlessFull([pool], promise([pool], null)),
    };
  });
  const promised = view.clientPools();
  const [main] = promised;
  const enlarged = enlargedDisks(now, live.enlargements ?? []);
  const survives =
    main === undefined
      ? unknownSurvival(doubt ?? "there is no pool")
      : promise(promised, daemonsOf(reading, live, view.forecast));
  const report: Capacity = {
    asOf: new Date(reading.at).toISOString(),
    survives: exceptServices(
      exceptOverflow(unlessFull(existing, survives), reading.overflow),
      live.singleHostServices,
    ),
    space: main === undefined ? null : spaceOf(view, main),
    osds: (hasUsage ? now.forecast.osds : []).map((osd) => {
      const unused = enlarged.find((disk) => disk.osd === osd.id)?.unusable ?? unusedBytesOf(now.tree, osd);
      return {
        osd: osd.id,
        size_bytes: osd.sizeBytes,
        used_bytes: osd.usedBytes,
        pgs: osd.groups,
        ...(unused > 0 && { unused_bytes: unused }),
      };
    }),
    pools,
    ...(live.recycledBytes ? { recycledBytes: live.recycledBytes } : {}),
    ...(live.deletedObjects && { deletedObjectBytes: live.deletedObjects.bytes }),
    ...(live.heldShares?.length ? { heldShares: live.heldShares } : {}),
    hosts: usageDoubt === null ? (settled ?? now).hosts() : [],
  };
  const isWhole =
    !live.hungOsds?.length &&
    promised.every(({ degraded }) => degraded === 0) &&
    live.members.every(({ alive }) => alive);
  const isQuorumWhole = live.monitors.inQuorum.length === live.monitors.total;
  const findings = [
    ...(usageDoubt === null ? fullnessFindings(now, reading, enlarged, live) : []),
    ...(reading.raise === null ? [] : [ratioRaised.raise(reading.raise)]),
    ...keptEmptyFindings(now, reading.keptEmpty),
    ...hostPlaceFindings(now, live.members),
    ...(live.ignoresRacks ? [] : missingZoneFindings(now, live.members)),
    ...(isWhole && isQuorumWhole && !live.ignoresRacks ? rackExposureFindings(survives, view) : []),
    ...(isWhole ? exposureFindings(survives, view, live) : []),
    ...(isWhole && usageDoubt === null ? overflowFindings(now, reading.overflow) : []),
    ...(usageDoubt === null ? [...enlargementFindings(enlarged), ...unusedSpaceFindings(now, enlarged)] : []),
    ...(reading.rising !== undefined && live.warnsOfSingleCopy
      ? singleCopyFindings(
          pools.filter(({ internal, size }) => !internal && size === 1),
          snapshot.pools.flatMap(({ id, name }) => (reading.rising?.includes(id) ? name : [])),
        )
      : []),
    ...growthFindings(pools, reading.at),
    ...(reading.autoscaler === null ? [] : [autoscalerStopped.raise(reading.autoscaler)]),
  ];
  return { report, findings };
}

/** The zone says in which rack a host stands, even while its move in the CRUSH map is waiting for consent. */
function racksOf({ members }: Pick<LiveFacts, "members">): Map<string, string> {
  return new Map(members.flatMap(({ handle, zone }) => (zone == null ? [] : [[handle, rackOf(zone)]])));
}

export function daemonsOf(
  { metadataServers }: Reading,
  live: Pick<LiveFacts, "members" | "monitors" | "voters" | "slow">,
  forecast: Forecast,
): Daemons {
  const isOnline = (host: string): boolean =>
    !live.members.some(({ handle, alive }) => handle === host && !alive);
  const inCrush = forecast.osds.flatMap(({ host, rack }) =>
    host === null || rack === null ? [] : [[host, rack] as const],
  );
  return {
    ...live.monitors,
    voters: live.voters,
    slow: live.slow,
    metadataServers: metadataServers && { ...metadataServers, hosts: metadataServers.hosts.filter(isOnline) },
    racks: hasRacks(forecast) ? new Map([...inCrush, ...racksOf(live)]) : undefined,
  };
}

/** A placement group for which CRUSH finds no OSD has no primary, so Ceph keeps showing its last state. */
function doubtAboutRacks(view: SpaceView): string | null {
  const hosts = strayHostsOf(view).map(view.nameOf);
  return hosts.length === 0
    ? null
    : `Ceph cannot place all copies while ${listed(hosts)} is outside the racks`;
}

/** The members notice silent hosts some seconds before a request to the monitors times out. */
function doubtAboutQuorum({ total, inQuorum }: Monitors): string | null {
  return inQuorum.length * 2 > total ? null : "too many of the hosts that run a monitor do not answer";
}

/** Ceph notices a failed host later than the members do, and the forecast for a new pool cannot be updated here. */
function doubtAboutOsds(view: SpaceView, now: SpaceView, { members, downOsds }: LiveFacts): string | null {
  if (now.forecast.osds.length === 0) return "the cluster has no disks yet";
  if (now.snapshot.flags.some((flag) => flag.startsWith("pause")))
    return "all I/O is paused by Ceph's pause flag";
  const silent = members.filter(
    ({ handle, alive }) => !alive && now.forecast.osds.some(({ host, up }) => up && host === handle),
  );
  if (silent.length > 0) {
    return `there is no answer from ${listed(silent.map(({ name }) => name))}, although Ceph still counts the OSDs there as up`;
  }
  return view.forecast.osds.some(({ id, up }) => up && downOsds.includes(id))
    ? "an OSD has just stopped"
    : null;
}

const ratioRaised = defineCondition<NonNullable<Reading["raise"]>>({
  code: "FULL_RATIO_RAISED",
  severity: "warning",
  causes: ["OSD_OUT_OF_ORDER_FULL"],
  problem: ({ original, raised, until }) =>
    say`${worded(say`the full ratio is raised from ${percent(original)} to ${percent(raised)}`, say`the disks' reserve is released`)} until ${until.slice(11, 19)} UTC, so that data can be deleted`,
  advice: say`delete data now; to {restore the ratio|end this} early, ${mayRun("restoreReserve")}`,
});

const failureNotSurvived = defineCondition<{
  nodes: number;
  reasons: readonly string[];
  /** The members without disks, if fewer than three hosts have disks. */
  diskless: readonly string[] | null;
  exposed: readonly PoolForecast[];
}>({
  code: "FAILURE_NOT_SURVIVED",
  severity: "warning",
  problem: ({ nodes, reasons }) =>
    say`the cluster has ${nodes} nodes, but the failure of a single node can stop it${worded(say`: ${reasons.join("; ")}`, say``)}`,
  advice: ({ diskless, exposed }) =>
    diskless === null
      ? say`check the {replica count and the CRUSH rule|number of copies and the placement rule} of ${poolList(exposed)}${withCommand("listPools")}; three {replicas|copies} on three {hosts|nodes} survive the failure of one {host|node}`
      : say`add a disk on ${listed(diskless, "or")} so that three {hosts|nodes} have disks, or give two {hosts|nodes} at least two disks each and ${mayRun("convertPools", { yes: false })}${diskPreview("the effect of a disk")}`,
});

const fullSoon = defineCondition<{ pool: string; day: string; limit: string }>({
  code: "FULL_SOON",
  severity: "warning",
  incidentId: "space",
  problem: ({ pool, day, limit }) =>
    worded(
      say`at the current rate of growth, pool ${pool} will be full on ${day}; ${limit}`,
      say`at the current rate, the cluster will soon be full`,
    ),
  advice: say`delete data, or add a disk${diskPreview("how much space a disk would add")}`,
});

/** The page's dialog for a new disk shows its effect. */
function diskPreview(what: string): Text {
  return worded(say`; ${mention("previewDisk")} shows ${what}`, withCommand("addDisk"));
}

/** The owner of three machines expects that one may fail. With fewer, or while something is down, this is no news. */
function exposureFindings(
  survives: Survival,
  view: SpaceView,
  { members, monitors }: LiveFacts,
): Condition[] {
  const exposed = view.clientPools().filter(({ tolerates }) => tolerates.hosts < 1);
  if (members.length < 3 || survives.hosts !== 0 || exposed.length === 0) return [];
  if (monitors.inQuorum.length < monitors.total) return [];
  const storageHosts = new Set(view.forecast.osds.flatMap(({ host }) => host ?? []));
  const diskless = members.filter(({ handle }) => !storageHosts.has(handle)).map(({ name }) => name);
  return [
    failureNotSurvived.raise({
      nodes: members.length,
      reasons: survives.reasons,
      diskless: storageHosts.size < 3 ? diskless : null,
      exposed,
    }),
  ];
}

function growthFindings(pools: readonly PoolCapacity[], now: number): Condition[] {
  const [first] = pools
    .filter(({ internal, writableBytes, fullAt }) => !internal && writableBytes !== 0 && fullAt !== null)
    .toSorted(
      (a, b) =>
        Date.parse(a.fullAt ?? "") - Date.parse(b.fullAt ?? "") ||
        (b.storedBytes ?? 0) - (a.storedBytes ?? 0),
    );
  if (!first?.fullAt || Date.parse(first.fullAt) - now > warningDays * 86_400_000) return [];
  return [fullSoon.raise({ pool: first.pool, day: first.fullAt.slice(0, 10), limit: first.limit })];
}

/** The monitors and the OSDs work around a broken link through a third host, and the model assumes that all hosts are connected. */
function doubtAboutLinks({ brokenLinkEnds = [] }: LiveFacts): string | null {
  if (brokenLinkEnds.length === 0) return null;
  return `the network between ${listed(brokenLinkEnds)} is broken, so the failure of another host can stop all I/O`;
}
