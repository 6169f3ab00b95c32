const findFullOsd = "find the OSD with `microceph capacity`, then add a disk to its host or delete data";
const slowPings = {
  text: "heartbeats between OSDs were slow; Ceph keeps reporting this for up to 15 minutes after an outage",
  remedy: "if the network had an outage, wait; otherwise run `ceph health detail` to find the OSDs",
};

/** Ceph's health checks (doc/rados/operations/health-checks.rst) that people meet, in plain words, and what helps. */
export const cephChecks: Readonly<Record<string, { readonly text: string; readonly remedy: string }>> = {
  NO_ANSWER: {
    text: "Ceph does not respond because too few monitors are running",
    remedy: "bring a majority of the monitors back online; see microceph status",
  },
  MON_DOWN: {
    text: "a monitor is out of quorum; another monitor failure might stop the cluster",
    remedy: "microceph explain mon",
  },
  MON_CLOCK_SKEW: {
    text: "the clocks of the monitors differ, which can break their quorum",
    remedy: "run chrony or systemd-timesyncd on every host",
  },
  MON_DISK_LOW: {
    text: "a monitor's file system is filling up; the monitor stops when that file system is full",
    remedy: "free up space in the file system of the state directory",
  },
  MON_DISK_CRIT: {
    text: "a monitor's file system is nearly full; the monitor stops when that file system is full",
    remedy: "free up space in the file system of the state directory immediately",
  },
  OSD_DOWN: {
    text: "an OSD is down; its data has fewer replicas until the OSD is back",
    remedy: "microceph disk list",
  },
  OSD_HOST_DOWN: { text: "all OSDs of a host are down", remedy: "microceph status" },
  OSD_NEARFULL: {
    text: "an OSD is nearly full; a full OSD blocks all writes",
    remedy: findFullOsd,
  },
  OSD_BACKFILLFULL: {
    text: "an OSD is too full to accept rebalanced data",
    remedy: findFullOsd,
  },
  OSD_FULL: {
    text: "an OSD is full: nothing can be written",
    remedy: findFullOsd,
  },
  OSD_OUT_OF_ORDER_FULL: {
    text: "Ceph's nearfull, backfillfull, full and failsafe ratios are not in ascending order; this is expected while the full ratio is raised above 97 %",
    remedy:
      "if you raised the full ratio, run `microceph capacity restore-full-ratio`; otherwise `ceph health detail` shows which ratios are out of order",
  },
  OSDMAP_FLAGS: {
    text: "a cluster flag prevents Ceph from rebalancing or repairing data",
    remedy: "find the flag with `ceph osd dump | grep flags`, then clear it with `ceph osd unset FLAG`",
  },
  OSD_FLAGS: {
    text: "a host or disk has a flag such as noout; this is expected during maintenance",
    remedy:
      "to end a maintenance, run microceph cluster maintenance exit NODE; if no member is in maintenance, `ceph health detail` shows the flag",
  },
  POOL_FULL: { text: "a pool has reached its quota", remedy: "ceph osd pool get-quota POOL" },
  POOL_APP_NOT_ENABLED: {
    text: "a pool has no application tag, such as rbd, cephfs or rgw",
    remedy: "ceph osd pool application enable POOL APPLICATION",
  },
  OBJECT_UNFOUND: {
    text: "no running disk has the newest version of some objects",
    remedy: "bring back every host and disk that was down or was removed recently, and erase none of them",
  },
  POOL_NO_REDUNDANCY: {
    text: "a pool has a single replica, so one disk failure loses data",
    remedy:
      "make sure there are enough OSDs for three replicas, then run: microceph pool set-rf --size 3 POOL",
  },
  TOO_FEW_OSDS: {
    text: "there are fewer OSDs than the configured number of replicas",
    remedy: "add disks on other hosts with `microceph disk add`",
  },
  PG_AVAILABILITY: {
    text: "some data cannot be read or written now",
    remedy: "bring back the hosts and disks that are down; `microceph status` shows which are down",
  },
  PG_DEGRADED: {
    text: "some data has fewer replicas than configured; Ceph recreates them where it can",
    remedy: "wait, or bring back the hosts and disks that are down; `microceph status` shows which are down",
  },
  PG_DAMAGED: {
    text: "the replicas of some data are inconsistent",
    remedy: "find the placement groups with `ceph health detail`, then run `ceph pg repair GROUP`",
  },
  OSD_SCRUB_ERRORS: {
    text: "a scrub (Ceph's consistency check) found damaged replicas",
    remedy: "find the placement groups with `ceph health detail`, then run `ceph pg repair GROUP`",
  },
  PG_NOT_SCRUBBED: {
    text: "some data is overdue for a scrub (Ceph's consistency check)",
    remedy: "wait; Ceph scrubs automatically",
  },
  PG_NOT_DEEP_SCRUBBED: {
    text: "some data is overdue for a deep scrub (a full read and comparison of its replicas)",
    remedy: "wait; Ceph scrubs automatically",
  },
  SLOW_OPS: {
    text: "requests take more than 30 seconds: a disk or a network is slow or failing",
    remedy:
      "find the daemons with `ceph health detail`, then check their disks and the public and cluster networks",
  },
  OSD_SLOW_PING_TIME_FRONT: slowPings,
  OSD_SLOW_PING_TIME_BACK: slowPings,
  DEVICE_HEALTH: {
    text: "a disk is expected to fail soon",
    remedy: "find the disk with `ceph device ls`, then run microceph disk replace OSD PATH",
  },
  RECENT_CRASH: {
    text: "a Ceph daemon crashed recently",
    remedy: "list the crashes with ceph crash ls, then clear the warning with ceph crash archive-all",
  },
  MGR_DOWN: { text: "no manager is running", remedy: "microceph enable mgr" },
  MDS_ALL_DOWN: { text: "a file system has no metadata server", remedy: "microceph enable mds" },
  MDS_INSUFFICIENT_STANDBY: {
    text: "the active metadata server has no standby",
    remedy: "microceph enable mds --target NODE, for another member",
  },
  MDS_SLOW_METADATA_IO: {
    text: "a metadata server is waiting for slow I/O on its pool",
    remedy: "check for slow or missing OSDs: microceph status",
  },
  FS_DEGRADED: {
    text: "a file system is degraded: a metadata server has failed or is recovering",
    remedy: "microceph fs list",
  },
};

/** For conditions whose text names no remedy. */
export const conditionRemedies: Readonly<Record<string, string>> = {
  MEMBER_FAILED:
    "check the member's power, network and microcephd; if it is permanently lost, run: microceph cluster remove NODE --dead",
  VOTER_SILENT: "restart microcephd on this node",
  EVENT_LOOP_SLOW: "find the process that is overloading this host's CPUs",
};

/** Ceph raises a pool's check whenever an OSD of the pool has the matching check. POOL_FULL alone means a quota. */
const osdCheckOf: Readonly<Record<string, string>> = {
  POOL_FULL: "OSD_FULL",
  POOL_BACKFILLFULL: "OSD_BACKFILLFULL",
  POOL_NEARFULL: "OSD_NEARFULL",
};

/** Leaves out the fullness checks that only repeat another check, or that one of our conditions explains by name. */
export function unexplainedChecks<Check extends { readonly code: string }>(
  checks: readonly Check[],
  conditions: readonly { readonly code: string }[],
): Check[] {
  const has = (list: readonly { readonly code: string }[], code?: string): boolean =>
    list.some((one) => one.code === code);
  return checks.filter(
    ({ code }) => !code.endsWith("FULL") || !(has(checks, osdCheckOf[code]) || has(conditions, code)),
  );
}
