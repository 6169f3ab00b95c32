import { evaluateNow } from "#ceph/placement/evaluate.ts";
import type { PoolForecast } from "#ceph/placement/forecast.ts";
import { listed, poolList } from "#features/storage/capacity/words.ts";
import { overdueScrubs } from "#health/ceph-checks.ts";
import { type Condition, defineCondition, hasCode, withCodes } from "#health/condition.ts";
import { mayRun, osdName, recommend, run, say, withCommand, worded } from "#health/text.ts";
import { flagTargets } from "#ids/ceph-name.ts";
import { shellWord } from "#ids/shell-word.ts";
import { isPeeringBriefly } from "../data-effect.ts";
import { targetFlags } from "../flags.ts";
import { restoring } from "../healing.ts";
import { pendingRepair } from "../pending-repair.ts";
import {
  type Cause,
  hostOfDisk,
  hostOfHandle,
  isFormerCrash,
  type Rule,
  type Situation,
  wordingOf,
} from "../situation.ts";
import { inconsistentGroups, reported } from "./disks.ts";

/** A recovery that restores no copy for this long needs somebody to look at it. */
const stalledMinutes = 30;

export const noDisksYet: Condition = defineCondition({
  code: "NO_DISKS",
  severity: "warning",
  problem: say`the cluster has no disks yet, so it can store nothing`,
  advice: say`${worded(say`find an empty disk${withCommand("listDisks")}, and add it`, say`add an empty disk in each node`)}${recommend("addDisk")}`,
}).raise();

export const noDisks: Rule = ({ health }, open) => {
  if (health === null || health.osds.total > 0) return [];
  return [
    {
      id: "disks",
      code: "NO_DISKS",
      ...wordingOf(noDisksYet),
      planned: true,
      explains: withCodes(open, "TOO_FEW_OSDS", "PG_AVAILABILITY"),
    },
  ];
};

/** Flags that somebody set for the whole cluster. Ceph's summary reads `noout,norecover flag(s) set`. */
export const clusterFlags: Rule = (situation, open) =>
  withCodes(open, "OSDMAP_FLAGS").flatMap((symptom): Cause[] => {
    const names = /^([\w,-]+) flag\(s\) set/.exec(symptom.quoted ?? "")?.[1]?.split(",");
    const foreign = (names ?? []).filter((flag) => flag !== "noout" || !situation.start.ownsNoout);
    if (foreign.length === 0) return [];
    const flags = [...new Set(foreign.map((flag) => flag.replace(/^pause(?:rd|wr)$/, "pause")))];
    const isPaused = flags.includes("pause");
    const holdsRecovery = flags.some((flag) => /^no(?:recover|backfill)$/.test(flag));
    const holdsScrubs = flags.some((flag) => flag.endsWith("scrub"));
    const effect = isPaused ? "blocks all clients" : "keeps Ceph from checking or repairing its data";
    return [
      {
        id: "flags",
        code: "FLAGS_SET",
        title: say`Ceph's ${flags.length === 1 ? "flag" : "flags"} ${listed(flags)} ${flags.length === 1 ? "is" : "are"} set, which ${effect}.`,
        data: isPaused || holdsRecovery ? situation.data() : null,
        advice: say`When you no longer need the flags, ${run("ceph", { calls: flags.map((flag) => `osd unset ${flag}`) })}`,
        explains: [
          symptom,
          ...(holdsRecovery ? withCodes(open, "PG_DEGRADED") : []),
          ...(holdsScrubs ? withCodes(open, ...overdueScrubs) : []),
        ],
      },
    ];
  });

/** Flags on pools. Ceph's detail reads `Pool photos has nodeep-scrub flag`. */
export const poolFlags: Rule = ({ details }, open) => {
  const flagged = (details.POOL_SCRUB_FLAGS ?? []).flatMap((line) => {
    const [, pool, flag] = /^Pool (.+) has (\S+) flag$/.exec(line) ?? [];
    return pool === undefined ? [] : [{ pool, flag }];
  });
  if (flagged.length === 0) return [];
  const calls = flagged.map(({ pool, flag }) => `osd pool set ${shellWord(pool)} ${flag} 0`);
  return [
    {
      id: "pool-flags",
      code: "FLAGS_SET",
      title: say`Ceph has flags that keep it from checking its data: ${listed(flagged.map(({ pool, flag }) => `${flag} on the pool ${pool}`))}.`,
      advice: say`When you no longer need the flags, ${run("ceph", { calls })}`,
      explains: withCodes(open, "POOL_SCRUB_FLAGS", ...overdueScrubs),
    },
  ];
};

/** Flags on hosts, OSDs and device classes. */
export const hostFlags: Rule = (situation, open) => {
  const { mesh, disks, nooutHosts, heldOsds = [] } = situation;
  const explains = withCodes(open, "OSD_FLAGS");
  if (explains.length === 0) return [];
  const maintained = mesh.members.filter((member) => member.maintenance).map(({ handle }) => handle);
  const ended = nooutHosts.filter((handle) => !maintained.includes(handle));
  const managed = [...maintained, ...ended].flatMap((handle) => {
    const { id } = hostOfHandle(situation, handle);
    const osds = disks.filter(({ member }) => id !== null && member === id).map(({ osd }) => osd);
    return flagTargets(handle, osds);
  });
  managed.push(...heldOsds.map((osd) => `osd.${osd}`));
  const flagged = targetFlags(situation).flatMap(({ target, flags }) => {
    const foreign = flags.filter((flag) => flag !== "noout" || !managed.includes(target));
    return foreign.length === 0 ? [] : [{ target, flags: foreign.join() }];
  });
  if (flagged.length === 0) {
    const maintenances = ended.map((handle) => maintenanceEnded(situation, handle, explains));
    return [...maintenances, ...heldOsds.map((osd) => heldOsd(osd, explains))];
  }
  const calls = flagged.map(({ target, flags }) => `osd unset-group ${flags} ${shellWord(target)}`);
  return [
    {
      id: "host-flags",
      code: "FLAGS_SET",
      title: say`Ceph has flags that keep it from repairing its data: ${listed(flagged.map(({ target, flags }) => `${flags} on ${target}`))}.`,
      advice: say`When you no longer need the flags, ${run("ceph", { calls })}`,
      explains,
    },
  ];
};

/** While the OSD is down, its own incident has this ID, and absorbs the flag. */
function heldOsd(osd: number, explains: readonly Condition[]): Cause {
  return {
    id: `osd:${osd}`,
    code: "FLAGS_SET",
    title: say`The cluster has been waiting for ${osdName(osd)}, and removes its flag noout by itself.`,
    advice: say`No action is needed.`,
    planned: true,
    explains,
  };
}

/** Ceph's status can be several seconds older than the end of a maintenance. */
function maintenanceEnded(situation: Situation, handle: string, explains: readonly Condition[]): Cause {
  const node = hostOfHandle(situation, handle);
  return {
    id: `maintenance:${handle}`,
    code: "IN_MAINTENANCE",
    title: say`The maintenance of ${node.name} has ended, but {Ceph's|the cluster's} status does not show that yet.`,
    advice: say`No action is needed.`,
    nodes: [node],
    planned: true,
    explains,
  };
}

/** Ceph compares each monitor with their leader. If all others differ from the leader, the leader's clock is wrong. */
export const clocks: Rule = (situation, open) => {
  const explains = withCodes(open, "MON_CLOCK_SKEW");
  const skewed = explains.flatMap(({ subject }) => subject.daemon?.slice("mon.".length) ?? []);
  if (skewed.length === 0) return [];
  const others = situation.quorum.filter((handle) => !skewed.includes(handle));
  const wrong = skewed.length > 1 && others.length === 1 ? others : skewed;
  const nodes = wrong.map((handle) => hostOfHandle(situation, handle));
  return [
    {
      id: "clock",
      code: "CLOCK_SKEW",
      title: say`The clock of ${listed(nodes.map(({ name }) => name))} differs from the clocks of the other {hosts|nodes}, which can {break the monitors' quorum|stop the cluster}.`,
      evidence: explains.map(reported),
      advice: say`Synchronise the clock with chrony on every {host|node}${recommend("synchroniseClock")}`,
      nodes,
      explains,
    },
  ];
};

export const systemDisks: Rule = (situation, open) =>
  byDaemon(withCodes(open, "MON_DISK_LOW", "MON_DISK_CRIT")).map(([daemon, explains]): Cause => {
    const handle = daemon.slice("mon.".length);
    const node = hostOfHandle(situation, handle);
    return {
      id: `system-disk:${handle}`,
      code: "SYSTEM_DISK_FULL",
      title: say`The system disk of ${node.name} is filling up, and the monitor on that {host|node} stops when that disk is full.`,
      evidence: explains.map(reported),
      advice: say`Free up space on ${node.name}, in the file system of the state directory.`,
      nodes: [node],
      explains,
    };
  });

/** Daemons that crashed and run again. Ceph's detail reads `mds.n1 crashed on host n1 at TIME`. */
export const crashes: Rule = (situation, open) =>
  byDaemon(withCodes(open, "RECENT_CRASH")).map(([daemon, explains]): Cause => {
    const current = explains.filter((crash) => !isFormerCrash(situation, crash));
    if (current.length === 0) return formerDiskCrashed(daemon, explains);
    const host = /on host (\S+)/.exec(explains[0]?.quoted ?? "")?.[1];
    const disk = situation.disks.find(({ osd }) => daemon === `osd.${osd}`);
    const member = situation.mesh.members.find(({ handle }) => daemon.endsWith(`.${handle}`));
    const node = disk
      ? hostOfDisk(disk)
      : host === undefined
        ? undefined
        : { id: member?.id ?? null, name: host };
    const name = disk ? osdName(disk.osd) : worded(say`${daemon}`, say`a storage service`);
    const times = current.length === 1 ? "" : ` ${current.length} times`;
    return {
      id: `crash:${daemon}`,
      code: "DAEMON_CRASHED",
      title: say`${name}${node === undefined ? "" : ` on ${node.name}`} has crashed${times}.`,
      evidence: current.slice(-1).map(reported),
      automatic: say`A {daemon|service} that crashes is restarted automatically.`,
      advice: say`If this keeps happening, read the reports${withCommand("ceph", { calls: ["crash ls-new"] })}. To acknowledge all reports, ${run("acknowledgeCrashes")}`,
      nodes: node === undefined ? [] : [node],
      explains,
    };
  });

/** The host of the former disk archives these reports, unless that host is offline. */
function formerDiskCrashed(daemon: string, explains: readonly Condition[]): Cause {
  return {
    id: `crash:${daemon}`,
    code: "DAEMON_CRASHED",
    title: say`{Ceph|The cluster} still lists the crashes of a disk that has been replaced or removed${worded(say` (${daemon})`, say``)}.`,
    advice: say`No action is needed. If this warning is still shown after a few minutes, ${run("acknowledgeCrashes")}`,
    planned: true,
    explains,
  };
}

/** Damaged copies for which no disk can be named, for example because that disk has been replaced. */
export const damagedGroups: Rule = (situation, open) => {
  const explains = withCodes(open, "PG_DAMAGED", "OSD_SCRUB_ERRORS");
  const groups = inconsistentGroups(situation.details.PG_DAMAGED);
  if (explains.length === 0 || groups.length === 0) return [];
  return [
    {
      id: "scrub",
      code: "COPIES_DIFFER",
      title: say`A {scrub|routine check} found that the copies of some data differ${worded(say` (placement ${groups.length === 1 ? "group" : "groups"} ${listed(groups)})`, say``)}.`,
      data: situation.data(),
      advice:
        pendingRepair(situation) ??
        say`Repair {these placement groups|the damaged copies} from the intact copies${recommend("repairCopies", { groups })}`,
      explains,
    },
  ];
};

/** Copies are missing although all disks run: either they are being restored, or there is no place for them. */
export const missingCopies: Rule = (situation, open) => {
  const { health, symptoms } = situation;
  if (health === null) return [];
  if (!hasCode(open, "PG_DEGRADED", "PG_AVAILABILITY") && !isUndersizedUnreported(situation)) return [];
  const unplaced = poolsWithoutPlaces(situation);
  if (unplaced.length > 0) {
    if (hasCode(symptoms, "DISK_KEPT_EMPTY")) return [];
    // The number of shards of an erasure-coded pool cannot be changed.
    const remedy = unplaced.some(({ erasure }) => erasure)
      ? say`Add a disk.`
      : say`If you accept fewer copies, ${mayRun("setReplicas")}. Otherwise add a disk.`;
    const diskless = situation.mesh.members.find(
      ({ id }) => !situation.disks.some(({ member }) => member === id),
    );
    const where =
      diskless === undefined
        ? say`add another machine first, because every {host|node} already has a disk`
        : say`choose ${diskless.name}, which has no disk yet`;
    const advice = say`${remedy} If each copy needs its own {host|node}, ${where}${recommend("addDisk", { node: diskless?.name ?? "NODE" })}`;
    return [
      {
        id: "disks",
        code: "TOO_FEW_DISKS",
        title: say`Too few {hosts|nodes} or disks are available for all copies of ${poolList(unplaced)}.`,
        data: situation.data(),
        advice,
        explains: withCodes(open, "PG_DEGRADED", "PG_AVAILABILITY", "TOO_FEW_OSDS"),
      },
    ];
  }
  const isHeldUp = hasCode(symptoms, "OBJECT_UNFOUND", "PG_BACKFILL_FULL", "PG_RECOVERY_FULL");
  const isPeering = isPeeringBriefly(situation) && !hasCode(symptoms, "LINK_BROKEN", "HOST_OUTSIDE_RACKS");
  const isDegraded = hasCode(open, "PG_DEGRADED");
  if (isHeldUp || !(isDegraded || isPeering)) return [];
  const explains = withCodes(open, "PG_DEGRADED", ...(isPeering ? ["PG_AVAILABILITY"] : []));
  if (situation.now - (situation.recoveryProgressAt ?? situation.now) >= stalledMinutes * 60_000) {
    return [
      {
        id: "recovery",
        code: "RECOVERY_STALLED",
        title: say`Some copies are missing, and {Ceph|the cluster} has restored none of them for over ${stalledMinutes} minutes.`,
        data: situation.data(),
        advice: say`Restart the primary OSD of each stuck placement group${withCommand("restartSomeDisk")}, one at a time. To list these groups, ${run("ceph", { calls: ["pg dump_stuck unclean"] })}`,
        explains,
      },
    ];
  }
  return [
    {
      id: "recovery",
      code: "RECOVERING",
      title: isDegraded
        ? say`Some copies are missing or out of date. This is normal after a disk or a {host|node} has come back.`
        : say`{Ceph|The cluster} is assigning some data to other disks, which delays requests for a few seconds. This is normal after a change of disks or zones.`,
      data: situation.data(),
      automatic: isDegraded ? restoring(situation) : null,
      advice: say`No action is needed. Keep all {hosts|nodes} running until {Ceph|the cluster} has finished.`,
      explains,
    },
  ];
};

/**
 * The pools whose rule finds too few OSDs. Ceph reports placement groups some seconds late, so they can lack an OSD
 * that has just started. A pool that is incomplete only for that reason is left out.
 */
function poolsWithoutPlaces({ snapshot, health }: Situation): PoolForecast[] {
  if (snapshot === null) return [];
  const hasOsdStartedSince = (health?.osds.up ?? 0) > snapshot.osds.filter(({ up }) => up).length;
  if (hasOsdStartedSince) return [];
  const short = snapshot.pools.filter(({ size, groups }) =>
    groups.some(({ state, up }) => state !== "unknown" && up.filter((osd) => osd !== null).length < size),
  );
  const { pools } = evaluateNow({ ...snapshot, pools: short }, []);
  return pools.filter(({ size, candidates }) => candidates.domains < size);
}

/** After OSDs have started, Ceph waits a minute before it reports undersized groups (mon_pg_stuck_threshold). */
function isUndersizedUnreported({ groupStates, snapshot, stopped, symptoms }: Situation): boolean {
  return (
    stopped.length === 0 &&
    !hasCode(symptoms, "PG_DEGRADED", "PG_AVAILABILITY") &&
    snapshot?.osds.every(({ up }) => up) === true &&
    groupStates.some((state) => state.includes("undersized"))
  );
}

function byDaemon(symptoms: readonly Condition[]): [string, Condition[]][] {
  return [...Map.groupBy(symptoms, ({ subject }) => subject.daemon)].flatMap(([daemon, group]) =>
    daemon === undefined ? [] : [[daemon, group]],
  );
}
