const slowPings = {
  text: "OSDs have waited long for each other's pings; Ceph reports an outage for up to a quarter of an hour afterwards",
  remedy: "if the network had an outage, wait; otherwise ceph health detail names the OSDs",
};

/** Ceph's health checks (doc/rados/operations/health-checks.rst) that people meet, in plain words, and what helps. */
export const cephChecks: Readonly<Record<string, { readonly text: string; readonly remedy: string }>> = {
  NO_ANSWER: {
    text: "Ceph cannot be asked: too few of its monitors run",
    remedy: "bring back a majority of the monitors: microceph status",
  },
  MON_DOWN: {
    text: "a monitor is out of quorum; the next one that fails may stop the cluster",
    remedy: "microceph explain mon",
  },
  MON_CLOCK_SKEW: {
    text: "the monitors' clocks differ, so that they may not agree",
    remedy: "run chrony or systemd-timesyncd on every host",
  },
  MON_DISK_LOW: {
    text: "a monitor's file system is filling up; a monitor stops when it is full",
    remedy: "make room on the file system of the state directory",
  },
  MON_DISK_CRIT: {
    text: "a monitor's file system is nearly full; the monitor stops when it is",
    remedy: "make room on the file system of the state directory at once",
  },
  OSD_DOWN: {
    text: "an OSD does not answer; its data have fewer copies until it is back",
    remedy: "microceph disk list",
  },
  OSD_HOST_DOWN: { text: "no OSD of a host answers", remedy: "microceph status" },
  OSD_NEARFULL: {
    text: "an OSD is nearly full; a full one stops all writes",
    remedy: "add disks (microceph disk add), or delete data",
  },
  OSD_BACKFILLFULL: {
    text: "an OSD is too full to take data that move",
    remedy: "add disks (microceph disk add), or delete data",
  },
  OSD_FULL: {
    text: "an OSD is full: nothing can be written",
    remedy: "add disks (microceph disk add), or delete data",
  },
  OSDMAP_FLAGS: {
    text: "a flag keeps Ceph from moving, or mending, data",
    remedy: "ceph osd dump | grep flags, then ceph osd unset FLAG",
  },
  OSD_FLAGS: {
    text: "a host or disk has a flag such as noout, as it has during maintenance",
    remedy: "microceph cluster maintenance exit NODE; otherwise ceph health detail names the flag",
  },
  POOL_FULL: { text: "a pool has reached its quota", remedy: "ceph osd pool get-quota POOL" },
  POOL_NO_REDUNDANCY: {
    text: "a pool keeps one copy: when its disk fails, the data are lost",
    remedy: "microceph pool set-rf --size 3 POOL, with OSDs for three copies",
  },
  TOO_FEW_OSDS: {
    text: "there are fewer OSDs than copies of the data",
    remedy: "microceph disk add, on other hosts",
  },
  PG_AVAILABILITY: {
    text: "some data cannot be read or written now",
    remedy: "bring back the hosts and disks that are down: microceph status",
  },
  PG_DEGRADED: {
    text: "some data have fewer copies than they should; Ceph makes new ones where it can",
    remedy: "wait, or bring back what is down: microceph status",
  },
  PG_DAMAGED: {
    text: "copies of some data differ",
    remedy: "ceph health detail names the groups; then ceph pg repair GROUP",
  },
  OSD_SCRUB_ERRORS: {
    text: "reading all copies found damaged ones",
    remedy: "ceph health detail names the groups; then ceph pg repair GROUP",
  },
  PG_NOT_SCRUBBED: { text: "copies were not compared for long", remedy: "wait: it goes on by itself" },
  PG_NOT_DEEP_SCRUBBED: {
    text: "copies were not read and compared for long",
    remedy: "wait: it goes on by itself",
  },
  SLOW_OPS: {
    text: "requests take over half a minute: a disk or a network is slow, or fails",
    remedy:
      "ceph health detail names the daemons; look at their disks, and at the public and cluster networks",
  },
  OSD_SLOW_PING_TIME_FRONT: slowPings,
  OSD_SLOW_PING_TIME_BACK: slowPings,
  DEVICE_HEALTH: {
    text: "a disk is expected to fail soon",
    remedy: "microceph disk replace OSD PATH, after ceph device ls",
  },
  RECENT_CRASH: {
    text: "a daemon of Ceph has crashed lately",
    remedy: "ceph crash ls tells which; then ceph crash archive-all",
  },
  MGR_DOWN: { text: "no manager runs", remedy: "microceph enable mgr" },
  MDS_ALL_DOWN: { text: "a file system has no metadata server", remedy: "microceph enable mds" },
  MDS_INSUFFICIENT_STANDBY: {
    text: "no metadata server stands by for the one that is active",
    remedy: "microceph enable mds, on another member",
  },
  MDS_SLOW_METADATA_IO: {
    text: "a metadata server waits for its pool",
    remedy: "look for slow or missing OSDs: microceph status",
  },
  FS_DEGRADED: { text: "a file system is not fully there", remedy: "microceph fs list" },
};
