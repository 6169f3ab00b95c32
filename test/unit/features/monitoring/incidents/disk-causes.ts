import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { performanceConditions } from "#features/monitoring/bench/conditions.ts";
import { gib } from "#test/support/placement.ts";
import {
  all,
  type Case,
  check,
  condition,
  crashes,
  disk,
  osdDown,
  osdExited,
  raised,
  ref,
  set,
  threeHosts,
} from "./scenario.ts";

const noLabel = "bluestore(/var/lib/microceph/data/osd/ceph-3/block) No valid bdev label found";
const sdb = { role: "data", name: "sdb", model: "WD40EFRX", serial: "WCC7K1233", bytes: 10 * gib } as const;
const spares = set({
  spares: [
    { node: "n1", path: "/dev/sdx", bytes: 10 * gib },
    { node: "n3", path: "/dev/sdy", bytes: 5 * gib },
    { node: "n3", path: "/dev/sdc", bytes: 10 * gib },
  ],
});
const inconsistent = all(
  check("OSD_SCRUB_ERRORS!", "1 scrub errors"),
  check(
    "PG_DAMAGED!",
    "Possible data damage: 1 pg inconsistent",
    "pg 2.2 is active+clean+inconsistent, acting [2,1,3]",
  ),
);

/** The snapshot after Ceph has moved all copies to osd.1 and osd.2. */
function withoutOsd3(snapshot: PlacementSnapshot): PlacementSnapshot {
  const osds = [1, 2];
  const pools = snapshot.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.map((group) => ({ ...group, acting: osds, up: osds, complete: osds })),
  }));
  return { ...snapshot, pools };
}

export const diskCauses: Case[] = [
  [
    "a replacement that was not completed",
    osdDown(3, { path: null, process: null, devices: [] }),
    "warning osd:3 OSD_DOWN",
    "osd.3 has no disk on n3.",
    "disk replace 3 PATH",
  ],
  [
    "a disk that lost its contents",
    all(osdExited(3, noLabel), spares),
    "warning osd:3 DISK_FAILED",
    "Disk sdb in n3 has failed (osd.3, WD40EFRX, serial WCC7K1233).",
    "ended with status 1; bluestore(",
    "2 of 3 copies remain",
    "microceph disk replace 3 /dev/sdc",
  ],
  [
    "a failed disk without a spare",
    osdExited(3, "Unexpected IO error."),
    "warning osd:3 DISK_FAILED",
    "Install a new disk in n3",
    "disk replace 3 PATH",
  ],
  [
    "a failed disk whose data was restored elsewhere",
    all(
      disk(3, { process: "waiting", reason: noLabel, map: { up: false, in: false } }),
      set({ snapshot: await threeHosts({ size: 2 }).then(withoutOsd3) }),
    ),
    "warning osd:3 DISK_FAILED",
    "Ceph has restored all copies",
  ],
  [
    "a disk that disappeared",
    osdExited(3, "/dev/sdb is missing"),
    "warning osd:3 DISK_MISSING",
    "sdb in n3 has disappeared",
    "Check the disk's cables.",
  ],
  [
    "a killed OSD with an old error in its log",
    all(osdExited(3, noLabel), disk(3, { fault: "killed" })),
    "warning osd:3 OSD_DOWN",
  ],
  [
    "an intact disk that the OSD may not open",
    osdExited(3, "unable to read label: (13) Permission denied"),
    "warning osd:3 OSD_DOWN",
    "microceph disk restart 3",
  ],
  [
    "a disk that hangs, while its OSD is up",
    all(disk(3, { fault: "hung", devices: [{ ...sdb, isHung: true }] }), check("SLOW_OPS")),
    "error osd:3 DISK_HUNG",
    "Disk sdb in n3 does not answer (osd.3, WD40EFRX, serial WCC7K1233).",
    "Some reads and writes wait",
  ],
  [
    "a hung disk whose OSD is needed",
    disk(3, { fault: "hung-needed", devices: [{ ...sdb, isHung: true }] }),
    "error osd:3 DISK_HUNG",
    "is not taken down, because the other disks cannot serve all of its data",
    "Do not erase or discard this disk",
  ],
  [
    "a hung DB device whose OSD was taken down",
    osdDown(3, { fault: "hung", devices: [sdb, { ...sdb, role: "db", name: "sdd", isHung: true }] }),
    "warning osd:3 DISK_HUNG",
    "Disk sdd in n3 does not answer (DB of osd.3",
    "2 of 3 copies remain",
    "returns by itself when the disk answers again",
  ],
  ["a hung OSD", osdDown(3), "warning osd:3 OSD_DOWN", "does not respond", "microceph disk restart 3"],
  [
    "a hung OSD with waiting requests",
    all(osdDown(3), check("SLOW_OPS"), check("OSD_SLOW_PING_TIME_BACK"), check("MDS_SLOW_METADATA_IO")),
    "warning osd:3 OSD_DOWN",
  ],
  [
    "a disk that stalls",
    all(
      check("BLOCK_DEVICE_STALLED_READ_ALERT", "1 OSD(s) stalled", "osd.2 observed stalled read indications"),
      check("SLOW_OPS"),
    ),
    "warning osd:2 DISK_DELAYED",
  ],
  [
    "one slow operation of a disk",
    check(
      "BLUESTORE_SLOW_OP_ALERT",
      "1 OSD(s) slow",
      "osd.2 observed slow operation indications in BlueStore",
    ),
    "warning osd:2 DISK_DELAYED",
    "Disk sdb in n2 has been slow (osd.2, WD40EFRX",
    "A single slow operation is harmless",
  ],
  [
    "a slow operation of a disk that is slow all the time",
    all(
      check("BLUESTORE_SLOW_OP_ALERT", "1 OSD(s) slow", "osd.2 observed slow operation indications"),
      raised(
        ...performanceConditions(
          [{ ...ref("n2"), osds: [{ osd: 2, path: "/dev/sdb", uuid: "" }] }],
          [{ osd: 2, latencyMs: 900, othersMs: 9 }],
        ),
      ),
    ),
    "warning osd:2 DISK_SLOW",
    "takes 900 ms",
    "microceph bench",
  ],
  [
    "a stopped OSD",
    all(
      osdDown(3, { process: "stopped", reason: "stopped by an operator", fault: "stopped" }),
      condition("OSD_STOPPED", "osd.3 on n3 is not running", {
        severity: "info",
        subject: { daemon: "osd.3" },
      }),
    ),
    "warning osd:3 OSD_STOPPED",
    "microceph disk start 3",
  ],
  [
    "an OSD that is being restarted",
    all(osdExited(3, ""), disk(3, { isRestarting: true })),
    "warning osd:3 OSD_DOWN",
    "microceph jobs list",
  ],
  [
    "a disk that is being replaced",
    all(osdExited(3, noLabel), disk(3, { leaving: true })),
    "warning osd:3 DISK_LEAVING",
    "microceph jobs list",
  ],
  [
    "a SMART warning",
    all(disk(3, { devices: [{ ...sdb, signs: ["SMART reports 8 unreadable sectors."] }] }), spares),
    "warning osd:3 DISK_FAILING",
    "sdb in n3 is failing",
    "8 unreadable sectors",
    "with all its copies",
    "disk replace 3 /dev/sdc",
  ],
  [
    "SMART values that the owner can accept",
    disk(3, { devices: [{ ...sdb, signs: ["SMART reports 8 unreadable sectors."], isAcceptable: true }] }),
    "warning osd:3 DISK_FAILING",
    "microceph disk accept WCC7K1233 --target n3",
  ],
  [
    "a failing DB device",
    disk(3, {
      devices: [
        sdb,
        { ...sdb, role: "db", name: "nvme0n1", signs: ["SMART reports that the disk is failing."] },
      ],
    }),
    "warning osd:3 DISK_FAILING",
    "Disk nvme0n1 in n3 is failing (DB of osd.3",
    "microceph disk replace 3 /dev/sdb --erase-first --without-db",
  ],
  [
    "a failing DB device that two OSDs share",
    all(
      ...[2, 3].map((osd) =>
        disk(osd, {
          node: "n3",
          member: ref("n3").id,
          devices: [sdb, { ...sdb, role: "db", name: "nvme0n1", signs: ["It fails."] }],
        }),
      ),
    ),
    "warning osd:2 DISK_FAILING",
    "This device also serves osd.3.",
  ],
  [
    "many repaired reads",
    check("OSD_TOO_MANY_REPAIRS", "Too many repaired reads on 1 OSDs", "osd.2 had 14 reads repaired"),
    "warning osd:2 DISK_FAILING",
    "14 reads repaired",
  ],
  ["repeated crashes of an OSD", crashes("osd.2", 3), "warning osd:2 DISK_FAILING", "crashed 3 times"],
  [
    "a scrub error on a known disk",
    all(inconsistent, disk(3, { damagedGroups: ["2.2"] })),
    "error osd:3 DISK_DAMAGED_DATA",
    "serial WCC7K1233",
    "ceph pg repair 2.2",
  ],
  ["a scrub error without a culprit", inconsistent, "error scrub COPIES_DIFFER", "ceph pg repair 2.2"],
  [
    "a scrub error while a new disk is being filled",
    all(inconsistent, set({ groupStates: ["active+undersized+degraded+remapped+inconsistent+backfilling"] })),
    "error scrub COPIES_DIFFER",
    "can repair damaged copies only when no copy is missing",
  ],
  [
    "a scrub error that is being repaired",
    all(
      inconsistent,
      disk(3, { damagedGroups: ["2.2"] }),
      set({ groupStates: ["active+clean", "active+clean+scrubbing+deep+inconsistent+repair"] }),
    ),
    "error osd:3 DISK_DAMAGED_DATA",
    "No action is needed while Ceph checks or repairs",
  ],
  [
    "one crash of an OSD",
    crashes("osd.2", 1),
    "warning crash:osd.2 DAEMON_CRASHED",
    "osd.2 on n2 has crashed.",
    "ceph crash archive-all",
  ],
  [
    "a crash of a metadata server in a snap",
    all(crashes("mds.n2", 1), set({ snap: "mesh" })),
    "warning crash:mds.n2 DAEMON_CRASHED",
    "mesh.ceph crash archive-all",
  ],
];
