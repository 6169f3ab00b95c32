import type { HealthCode } from "./codes/topics.ts";
import { type Condition, defineCondition, type Traits } from "./condition.ts";
import { mayRun, mention, recommend, run, say, type Text, withCommand, worded } from "./text.ts";

/** The checks that follow when requests wait for an OSD. */
export const slowRequests = ["SLOW_OPS", "MDS_SLOW_METADATA_IO", "MDS_SLOW_REQUEST", "MDS_TRIM"];
/** The checks that follow when heartbeats wait for an OSD. */
export const slowPings = ["OSD_SLOW_PING_TIME_FRONT", "OSD_SLOW_PING_TIME_BACK"];
/** Everything that follows when storage does not respond. */
export const waitingRequests = [...slowRequests, "SERVICE_NOT_ANSWERING"];
/** The checks that follow when Ceph does not scrub. */
export const overdueScrubs = ["PG_NOT_SCRUBBED", "PG_NOT_DEEP_SCRUBBED"];
/** The conditions that follow when data has too few independent copies. */
export const exposedToFailure = ["FAILURE_NOT_SURVIVED", "RACK_NOT_SURVIVED"];

/** How the page describes each level of fullness. */
export const lackOfSpace = {
  OSD_NEARFULL: say`space is running low. Writes stop as soon as one disk is full`,
  OSD_BACKFILLFULL: say`very little space is left. Writes stop as soon as one disk is full`,
  OSD_FULL: say`the cluster has run out of space`,
} as const;

interface Check extends Omit<Traits, "code"> {
  /** Without it, Ceph's own summary describes the problem. */
  readonly problem?: Text;
  readonly advice?: Text;
  /** True if each line of the check's detail concerns one daemon. */
  readonly isPerDaemon?: boolean;
}

const ceph = (call: string): Text => mention("ceph", { calls: [call] });
const healthDetail = ceph("health detail");
const perDaemon = { isPerDaemon: true };
const space = {
  incidentId: "space",
  advice: say`${worded(say`find the OSD${withCommand("showCapacity")}`, say`find the disk under Disks`)}, then add a disk to its {host|node}${worded(say``, withCommand("addDisk"))} or delete data`,
};
const slowPing = {
  problem: say`heartbeats between {OSDs|disks} were slow; Ceph keeps reporting this for up to 15 minutes after an outage`,
  advice: say`if the network had an outage, wait; otherwise run ${healthDetail} to find the {OSDs|disks}`,
};
const noSpaceToCopy = {
  causes: ["PG_DEGRADED"],
  problem: say`some data cannot be copied yet, because the disk that should receive it is too full`,
  advice: say`if you have just added a disk or deleted data, wait, because {Ceph|the cluster} continues as soon as there is space. Otherwise, ${space.advice}`,
};
const bringBack = say`bring back the {hosts|nodes} and disks that are down; ${mention("listDisks")} shows all disks`;
const repair = say`find the placement groups with ${healthDetail}, then run ${ceph("pg repair GROUP")}`;
const waitForScrub = say`wait; {Ceph scrubs|the cluster checks its data} automatically`;

/** Ceph's health checks (doc/rados/operations/health-checks.rst), as far as people meet them or they cause others. */
export const cephChecks: Readonly<Record<string, Check>> = {
  NO_ANSWER: {
    causes: ["SERVICE_NOT_ANSWERING", "CLUSTER_STARTING"],
    problem: say`Ceph does not respond because too few monitors are running`,
    advice: say`bring a majority of the monitors back online. To see where they run, ${run("explain", { subject: "mon" })}`,
  },
  MON_DOWN: {
    problem: say`a monitor is out of quorum; another monitor failure might stop the cluster`,
    advice: say`for details, ${run("explain", { subject: "mon" })}`,
  },
  MON_CLOCK_SKEW: {
    ...perDaemon,
    problem: say`the clocks of the monitors differ, which can break their quorum`,
    advice: say`synchronise the clock with chrony on every {host|node}${recommend("synchroniseClock")}`,
  },
  MON_DISK_LOW: {
    ...perDaemon,
    problem: say`a monitor's file system is filling up; the monitor stops when that file system is full`,
    advice: say`free up space in the file system of the state directory`,
  },
  MON_DISK_CRIT: {
    ...perDaemon,
    problem: say`a monitor's file system is nearly full; the monitor stops when that file system is full`,
    advice: say`free up space in the file system of the state directory immediately`,
  },
  OSD_DOWN: {
    causes: ["OSD_HOST_DOWN", ...exposedToFailure],
    affectsData: true,
    problem: say`{an OSD|a disk} is down; its data has fewer {replicas|copies} until the {OSD|disk} is back`,
    advice: say`to find the disk, ${run("listDisks")}`,
  },
  OSD_HOST_DOWN: { problem: say`all {OSDs of a host|disks of a node} are down`, advice: bringBack },
  OSD_NEARFULL: {
    ...space,
    causes: ["POOL_NEARFULL", "PG_BACKFILL_FULL", "FULL_SOON", "NO_SPACE_TO_RECOVER"],
    problem: worded(say`an OSD is nearly full; a full OSD blocks all writes`, lackOfSpace.OSD_NEARFULL),
  },
  OSD_BACKFILLFULL: {
    ...space,
    causes: ["OSD_NEARFULL", "POOL_BACKFILLFULL", "PG_BACKFILL_FULL"],
    problem: worded(say`an OSD is too full to accept rebalanced data`, lackOfSpace.OSD_BACKFILLFULL),
  },
  OSD_FULL: {
    ...space,
    causes: ["OSD_BACKFILLFULL", "OSD_NEARFULL", "POOL_FULL", "PG_RECOVERY_FULL", ...waitingRequests],
    affectsData: true,
    problem: worded(say`an OSD is full: nothing can be written`, lackOfSpace.OSD_FULL),
  },
  OSD_OUT_OF_ORDER_FULL: {
    problem: say`Ceph's nearfull, backfillfull, full and failsafe ratios are not in ascending order; this is expected while the full ratio is raised above 97 %`,
    advice: say`if you raised the full ratio, ${mayRun("restoreReserve")}; otherwise ${healthDetail} shows which ratios are out of order`,
  },
  OSDMAP_FLAGS: {
    causes: ["SERVICE_NOT_ANSWERING"],
    problem: say`a cluster flag prevents Ceph from rebalancing or repairing data`,
    advice: say`find the flag with ${ceph("osd dump | grep flags")}, then clear it with ${ceph("osd unset FLAG")}`,
  },
  OSD_FLAGS: {
    problem: say`a {host|node} or disk has a flag such as noout; this is expected during maintenance`,
    advice: say`to end a maintenance, ${mayRun("endSomeMaintenance")}; if no {member|node} is in maintenance, ${healthDetail} shows the flag`,
  },
  POOL_SCRUB_FLAGS: {
    causes: overdueScrubs,
    problem: say`a flag of a pool prevents Ceph from checking its data`,
    advice: say`find the pool and the flag with ${healthDetail}, then clear the flag with ${ceph("osd pool set POOL FLAG 0")}`,
  },
  POOL_FULL: {
    causes: ["POOL_NEAR_FULL"],
    problem: say`a pool has reached its quota`,
    advice: say`to see the quota, ${run("ceph", { calls: ["osd pool get-quota POOL"] })}`,
  },
  POOL_APP_NOT_ENABLED: {
    problem: say`a pool has no application tag, such as rbd, cephfs or rgw`,
    advice: say`to set the tag, ${run("ceph", { calls: ["osd pool application enable POOL APPLICATION"] })}`,
  },
  OBJECT_UNFOUND: {
    causes: ["PG_DAMAGED", "PG_DEGRADED", ...waitingRequests],
    affectsData: true,
    problem: say`no running disk has the newest version of some objects`,
    advice: say`bring back every {host|node} and disk that was down or was removed recently, and erase none of them`,
  },
  POOL_NO_REDUNDANCY: {
    causes: exposedToFailure,
    problem: say`a pool has a single {replica|copy}, so one disk failure loses data`,
    advice: say`make sure there are enough {OSDs|disks} for {three replicas|another copy}, then ${run("addCopy")}`,
  },
  TOO_FEW_OSDS: {
    problem: say`there are fewer {OSDs|disks} than the configured number of {replicas|copies}`,
    advice: say`add disks on other {hosts|nodes}${recommend("addDisk")}`,
  },
  PG_AVAILABILITY: {
    causes: waitingRequests,
    affectsData: true,
    problem: say`some data cannot be read or written now`,
    advice: say`after a change of disks, wait a minute. Otherwise, ${bringBack}`,
  },
  PG_DEGRADED: {
    causes: [...overdueScrubs, ...exposedToFailure],
    affectsData: true,
    problem: say`some data has fewer {replicas|copies} than configured; {Ceph|the cluster} recreates them where it can`,
    advice: say`wait, or ${bringBack}`,
  },
  PG_BACKFILL_FULL: noSpaceToCopy,
  PG_RECOVERY_FULL: noSpaceToCopy,
  PG_DAMAGED: {
    causes: ["OSD_SCRUB_ERRORS"],
    affectsData: true,
    problem: say`the {replicas|copies} of some data are inconsistent`,
    advice: repair,
  },
  OSD_SCRUB_ERRORS: {
    affectsData: true,
    problem: say`a {scrub (Ceph's consistency check)|routine check} found damaged {replicas|copies}`,
    advice: repair,
  },
  PG_NOT_SCRUBBED: {
    problem: say`some data is overdue for a {scrub (Ceph's consistency check)|routine check}`,
    advice: waitForScrub,
  },
  PG_NOT_DEEP_SCRUBBED: {
    causes: ["PG_NOT_SCRUBBED"],
    problem: say`some data is overdue for a {deep scrub|thorough check} (a full read and comparison of its {replicas|copies})`,
    advice: waitForScrub,
  },
  SLOW_OPS: {
    problem: say`requests take more than 30 seconds: a disk or a network is slow or failing`,
    advice: say`find the daemons with ${healthDetail}, then check their disks and the public and cluster networks`,
  },
  OSD_SLOW_PING_TIME_FRONT: { ...slowPing, causes: ["OSD_SLOW_PING_TIME_BACK"] },
  OSD_SLOW_PING_TIME_BACK: slowPing,
  BLUESTORE_SLOW_OP_ALERT: { ...perDaemon, causes: slowRequests },
  BLOCK_DEVICE_STALLED_READ_ALERT: { ...perDaemon, causes: slowRequests },
  DB_DEVICE_STALLED_READ_ALERT: perDaemon,
  WAL_DEVICE_STALLED_READ_ALERT: perDaemon,
  BLUESTORE_SPURIOUS_READ_ERRORS: perDaemon,
  OSD_TOO_MANY_REPAIRS: perDaemon,
  DEVICE_HEALTH_IN_USE: perDaemon,
  DEVICE_HEALTH: {
    ...perDaemon,
    problem: say`a disk is expected to fail soon`,
    advice: say`find the disk with ${ceph("device ls")}, then ${mayRun("replaceSomeDisk")}`,
  },
  RECENT_CRASH: {
    ...perDaemon,
    problem: say`a {Ceph daemon|storage service} crashed recently`,
    advice: say`list the crashes with ${ceph("crash ls")}, then clear the warning${recommend("acknowledgeCrashes")}`,
  },
  MGR_DOWN: {
    affectsData: true,
    problem: say`no manager is running`,
    advice: say`wait a minute if a manager has just started. Otherwise, ${run("enableDaemon", { name: "mgr" })}`,
  },
  MDS_DAMAGE: {
    causes: ["MDS_ALL_DOWN", "FS_DEGRADED"],
    affectsData: true,
    problem: say`some files or directories of a file system are damaged`,
    advice: say`to repair what can be repaired, and to list what you must restore from a backup, ${run("recoverFileSystem")}`,
  },
  MDS_ALL_DOWN: {
    causes: ["FS_DEGRADED", "FS_WITH_FAILED_MDS", "MDS_UP_LESS_THAN_MAX", "MDS_INSUFFICIENT_STANDBY"],
    problem: say`a file system has no metadata server`,
    advice: say`to start one, ${run("enableDaemon", { name: "mds" })}`,
  },
  MDS_INSUFFICIENT_STANDBY: {
    problem: say`the active metadata server has no standby`,
    advice: say`to start one on another {member|node}, ${run("enableDaemon", { name: "mds", node: "NODE" })}`,
  },
  MDS_SLOW_METADATA_IO: {
    problem: say`a metadata server is waiting for slow I/O on its pool`,
    advice: say`check for slow or missing {OSDs|disks}${recommend("listDisks")}`,
  },
  FS_DEGRADED: {
    problem: say`a file system is degraded: a metadata server has failed or is recovering`,
    advice: say`to see the state of the file systems, ${run("listFileSystems")}`,
  },
};

/** For a condition of ours that describes the same fault as a check, and therefore has the check's code. */
export function checkTraits(code: HealthCode): Traits & { readonly code: HealthCode } {
  const { problem: _problem, advice: _advice, isPerDaemon: _isPerDaemon, ...traits } = cephChecks[code] ?? {};
  return { code, ...traits };
}

export function cephReports(line: string): Text {
  return say`Ceph reports: ${line.trim()}`;
}

/** A health check as a condition. It may be a check of a later Ceph release. `daemon` is the daemon that it concerns. */
export function checkCondition(
  { code, severity, summary }: { readonly code: string; readonly severity: string; readonly summary: string },
  daemon?: string,
): Condition {
  const known = cephChecks[code];
  const condition = defineCondition({
    // Ceph's manual explains the codes that ours does not.
    ...checkTraits(code as HealthCode),
    severity: severity === "HEALTH_ERR" ? "error" : "warning",
    subject: () => (daemon === undefined ? {} : { daemon }),
    quoted: () => summary,
    problem: known?.problem ?? cephReports(summary),
    advice:
      known?.advice ??
      say`look up ${code} in the health checks of Ceph's manual; ${healthDetail} shows all details`,
  }).raise();
  return { ...condition, isCephs: true };
}
