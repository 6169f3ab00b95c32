import { lastErrorIn } from "#ceph/daemons/last-error.ts";
import { linkConditions } from "#features/lifecycle/members/link-conditions.ts";
import { checkTraits } from "#health/ceph-checks.ts";
import { say, thisNode } from "#health/text.ts";
import {
  all,
  type Case,
  type Change,
  check,
  condition,
  crashes,
  fullDisk,
  gateway,
  health,
  hostDead,
  member,
  monitorDown,
  monitorsSilent,
  osdDown,
  quorumLost,
  raised,
  ref,
  secondsAgo,
  set,
  silent,
  threeHosts,
} from "./scenario.ts";

const peering = (seconds: number): Change =>
  all(
    check("PG_AVAILABILITY", "Reduced data availability: 3 pgs peering"),
    set({ groupStates: ["active+clean", "remapped+peering", "activating"], unavailableMs: seconds * 1000 }),
  );

const placing =
  (seconds: number): Change =>
  (facts) => ({
    ...facts,
    services: facts.services.map((one) => ({ ...one, placingSince: Date.parse(secondsAgo(seconds)) })),
  });

const skew = (...names: string[]): Change =>
  check(
    "MON_CLOCK_SKEW",
    "clock skew detected",
    ...names.map((name) => `mon.${name} clock skew 4.9s > max 0.05s (latency 0.001s)`),
  );
const maintained = all(
  member("n3", { maintenance: true }),
  condition("IN_MAINTENANCE", "n3 is in maintenance", { severity: "info", subject: { member: ref("n3") } }),
  check("OSD_FLAGS", "1 OSDs or CRUSH nodes have flags set", "host n3 has flags noout"),
);
const outdated = all(
  member("n3", { presence: "failed", lastSeen: null, outdated: true }),
  condition("MEMBER_OUTDATED", "n3 runs a version that is too old"),
);
const wider = await threeHosts({ size: 4 });
const widerErasure = await threeHosts({ size: 4, dataShards: 2, minSize: 3 });
const whole = await threeHosts({ size: 3 });
const lagging = {
  ...whole,
  pools: whole.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.map((group) => ({ ...group, up: group.up.slice(1) })),
  })),
};

const filling = {
  ...whole,
  pools: whole.pools.map((pool) => ({
    ...pool,
    groups: pool.groups.map((group) => ({ ...group, complete: group.complete.slice(0, 1) })),
  })),
};

const reinstalled = condition("HOST_REINSTALLED", "n3 was reinstalled", { subject: { member: ref("n3") } });

const refusedStart = lastErrorIn(
  "2026-11-22T09:00:00.000+0000 7f3a -1 error: monitor data filesystem reached concerning levels of available storage space (available: 3% 600 MiB)\nyou may adjust 'mon data avail crit' to a lower value to make this go away (default: 5%)\n",
);

export const otherCauses: Case[] = [
  [
    "a reinstalled host with a backup disk",
    all(hostDead(3), reinstalled, condition("BACKUP_STOPPED", "stopped", { subject: { member: ref("n3") } })),
    "warning moved:n3 HOST_REINSTALLED",
    "The backups that run on n3 have stopped.",
  ],
  [
    "a host that has booted from its old system disk",
    all(
      hostDead(3),
      condition("REMOVED_NODE", "removed", {
        subject: { member: { id: "old", name: "n3" }, address: "10.77.0.13" },
      }),
    ),
    "warning old-system:n3 OLD_SYSTEM_RUNNING",
    "start n3 from its current system",
  ],
  [
    "a host that was reinstalled during its maintenance",
    all(hostDead(3), maintained, reinstalled),
    "warning moved:n3 HOST_REINSTALLED",
  ],
  [
    "a manager module that does not answer",
    condition("SERVICE_NOT_ANSWERING", "refused", { subject: { member: ref("n2"), service: "dashboard" } }),
    "warning service:dashboard:n2 SERVICE_DOWN",
    "The dashboard module on n2",
    "microceph restart mgr --target n2",
  ],
  [
    "a gateway that waits for a paused cluster",
    all(
      gateway(["n2"]),
      check("OSDMAP_FLAGS", "pauserd,pausewr flag(s) set"),
      condition("SERVICE_NOT_ANSWERING", "no reply", { subject: { member: ref("n2"), service: "share" } }),
    ),
    "error flags FLAGS_SET",
  ],
  [
    "a gateway that cannot be placed",
    gateway([]),
    "warning service:share SERVICE_DOWN",
    "microceph explain share",
  ],
  [
    "a dead host",
    hostDead(3),
    "warning host:n3 HOST_DOWN",
    "Host n3 does not answer.",
    "safe and available: 2 of 3 copies remain. Another failure on n1 or n2 would pause",
    "cannot restore",
  ],
  [
    "a dead host whose data has room elsewhere",
    all(hostDead(3), set({ canHeal: true })),
    "warning host:n3 HOST_DOWN",
    "on other disks within 9 minutes",
  ],
  [
    "a host that Ceph does not miss yet",
    silent("n3", 5),
    "warning host:n3 HOST_DOWN",
    "2 of 3 copies remain",
  ],
  [
    "a dead system disk, whose host's OSD has stopped too",
    all(hostDead(3), crashes("mon.n3", 1), set({ systemDiskFaults: new Map([[ref("n3").id, "errors"]]) })),
    "warning host:n3 SYSTEM_DISK_FAILED",
    "The system disk of n3 cannot be written",
    "2 of 3 copies remain",
  ],
  [
    "a system disk that hangs, whose host's OSD still runs",
    all(silent("n3"), monitorDown("n3"), set({ systemDiskFaults: new Map([[ref("n3").id, "hang"]]) })),
    "warning host:n3 SYSTEM_DISK_FAILED",
    "The system disk of n3 does not respond",
    "n3 rejoins by itself",
  ],
  ["a dead leader", all(silent("n2", 3), quorumLost(3)), "warning host:n2 HOST_DOWN"],
  [
    "the dead host of the only gateway",
    all(gateway(["n3"], ["n3"]), hostDead(3)),
    "error host:n3 HOST_DOWN",
    "All shares are offline.",
    "starts to take over the host's share gateway within 9 minutes",
  ],
  [
    "a dead host whose gateway's successor starts slowly",
    all(gateway(["n1", "n3"], ["n3"]), hostDead(3), silent("n3", 4000), placing(100)),
    "warning host:n3 HOST_DOWN",
    "Another member is starting the share gateway.",
  ],
  [
    "a dead host whose gateway's successor keeps failing to start",
    all(gateway(["n1", "n3"], ["n3"]), hostDead(3), silent("n3", 4000), placing(3400)),
    "warning host:n3 HOST_DOWN",
    "Another member has been trying to start the share gateway for 57 minutes without success.",
  ],
  [
    "a dead host whose gateway cannot move, because another voter does not vote",
    all(gateway(["n3"], ["n3"]), hostDead(3), quorumLost(20), (facts) => ({
      ...facts,
      mesh: {
        ...facts.mesh,
        members: facts.mesh.members.map((one) => ({ ...one, notVoting: one.name === "n2" })),
      },
    })),
    "error host:n3 HOST_DOWN",
    "No other member can take over the host's share gateway while too few voters are voting and can write",
  ],
  [
    "a system disk that hangs on a voter that stays online",
    all(condition("VOTER_SILENT", "etcd does not respond"), (facts) => ({
      ...facts,
      voterDiskFaults: new Map([[facts.mesh.self.id, "hang"]]),
    })),
    "error host:n1 SYSTEM_DISK_FAILED",
    "The system disk of n1 does not respond.",
    "Switch n1 off",
  ],
  [
    "a dead host whose gateway has not moved in the announced time",
    all(gateway(["n3"], ["n3"]), hostDead(3), silent("n3", 700)),
    "error host:n3 HOST_DOWN",
    "No other member has taken over the host's share gateway yet, although that is overdue.",
  ],
  [
    "a dead host whose gateway is still starting on another member",
    all(gateway(["n1"], [], true), hostDead(3)),
    "error host:n3 HOST_DOWN",
    "All shares are offline.",
  ],
  [
    "the dead host of one of two gateways",
    all(gateway(["n1", "n3"]), hostDead(3)),
    "warning host:n3 HOST_DOWN",
    "offline on n3, but still runs on n1",
  ],
  [
    "the dead host of the active metadata server",
    all(hostDead(3), check("FS_DEGRADED")),
    "warning host:n3 HOST_DOWN",
    "File systems wait",
  ],
  [
    "a stopped microcephd",
    all(silent("n3"), check("MON_DOWN", "1/3 mons down")),
    "warning host:n3 DAEMON_DOWN",
    "with all its copies",
    "systemctl restart microcephd",
  ],
  [
    "a member that is too old",
    outdated,
    "warning version:n3 MEMBER_OUTDATED",
    "Upgrade MicroCeph Mesh on n3 by hand",
  ],
  [
    "a member that is too old, and whose Ceph daemons are down",
    all(outdated, osdDown(3), monitorDown("n3")),
    "warning version:n3 MEMBER_OUTDATED",
    "Upgrade MicroCeph Mesh on n3 by hand",
  ],
  [
    "a member that was updated alone",
    all(member("n2", { presence: "failed", lastSeen: null, outdated: true }), outdated, quorumLost(100)),
    "error quorum QUORUM_LOST",
    "n2 and n3 run a version that is too old to work with n1",
    "Upgrade MicroCeph Mesh on n2 and n3 by hand",
  ],
  [
    "two dead hosts",
    all(silent("n2"), silent("n3"), quorumLost(100), monitorsSilent),
    "error quorum QUORUM_LOST",
    "n2 and n3 do not answer",
    "data is unknown",
    "network of n1",
  ],
  [
    "two dead hosts and a gateway that waits for their monitors",
    all(
      gateway(["n1"]),
      silent("n2"),
      silent("n3"),
      quorumLost(100),
      monitorsSilent,
      condition("SERVICE_NOT_ANSWERING", "refused", { subject: { member: ref("n1"), service: "share" } }),
    ),
    "error quorum QUORUM_LOST",
  ],
  ["an election", quorumLost(2), "warning quorum ELECTION", "No action is needed."],
  [
    "voters that are online without a quorum",
    quorumLost(60),
    "error quorum VOTERS_STALLED",
    "stalled system disk",
  ],
  [
    "maintenance",
    maintained,
    "warning maintenance:n3 IN_MAINTENANCE",
    "microceph cluster maintenance exit n3",
  ],
  [
    "a reboot during maintenance",
    all(maintained, hostDead(3)),
    "warning maintenance:n3 IN_MAINTENANCE",
    "2 of 3 copies remain",
  ],
  [
    "a start after a shutdown",
    all(
      hostDead(3),
      member("n3", { maintenance: true }),
      check("OSDMAP_FLAGS", "noout flag(s) set"),
      condition("CLUSTER_STARTING", "The cluster is starting, and waits for: n3", {
        advice: say`Power them on.`,
      }),
    ),
    "warning shutdown CLUSTER_STARTING",
    "waits for: n3.\n",
    "\nPower them on.",
  ],
  [
    "a cable of Ceph's network",
    all(
      osdDown(3),
      monitorDown("n3"),
      condition("NETWORK_LINK_DOWN", "eth1 of n3 has no carrier", {
        advice: say`check the cable`,
        subject: { member: ref("n3") },
      }),
    ),
    "warning network:n3 NETWORK_LINK_DOWN",
    "eth1 of n3 has no carrier.",
    "Check the cable.",
  ],
  [
    "a broken link",
    all(
      check("SLOW_OPS"),
      check("OSD_SLOW_PING_TIME_BACK"),
      raised(
        ...linkConditions([
          { ...ref("n1"), presence: "alive", unreached: [ref("n2").id] },
          { ...ref("n2"), presence: "alive", unreached: [] },
        ]),
      ),
    ),
    "warning symptom:LINK_BROKEN LINK_BROKEN",
    "Repair the network between the nodes",
  ],
  [
    "a hung monitor",
    monitorDown("n2"),
    "warning service:mon:n2 MON_DOWN",
    "The monitor on n2 is out of quorum.",
    "stops if another monitor fails",
    "microceph restart mon --target n2",
  ],
  [
    "a monitor on a full disk",
    all(
      monitorDown("n2"),
      set({ exits: [{ member: ref("n2"), kind: "mon", error: "No space left on device" }] }),
    ),
    "error system-disk:n2 SYSTEM_DISK_FULL",
    "Free up space on n2",
  ],
  [
    "a monitor that refuses to start on a nearly full disk",
    all(monitorDown("n2"), set({ exits: [{ member: ref("n2"), kind: "mon", error: refusedStart }] })),
    "error system-disk:n2 SYSTEM_DISK_FULL",
    "available: 3%",
  ],
  [
    "a full system disk on which the daemons could log nothing",
    all(
      fullDisk("n2"),
      monitorDown("n2"),
      crashes("mon.n2", 1),
      gateway(["n2"]),
      set({ exits: [{ member: ref("n2"), kind: "share", error: null }] }),
    ),
    "error system-disk:n2 SYSTEM_DISK_FULL",
    "The system disk of n2 is full",
    "The monitor on n2 is out of quorum.",
    "All shares are offline.",
  ],
  [
    "a full system disk of this node, which Ceph reports too",
    all(
      fullDisk("n1"),
      check("MON_DISK_CRIT!", "mon n1 is very low on available space"),
      condition("VOTER_SILENT", "etcd is silent"),
      condition("DOCUMENT_DIFFERS", "cannot synchronise"),
    ),
    "error system-disk:n1 SYSTEM_DISK_FULL",
  ],
  [
    "monitors that lost their stores",
    all(
      monitorsSilent,
      condition("MONITORS_SILENT", "silent", { severity: "error" }),
      set({
        exits: ["n1", "n2", "n3"].map((node) => ({
          member: ref(node),
          kind: "mon",
          error: "store.db does not exist",
        })),
      }),
    ),
    "error monitors MONITORS_SILENT",
    "--monitors-from-osds",
  ],
  [
    "a manager in a crash loop",
    all(set({ exits: [{ member: ref("n2"), kind: "mgr", error: null }] }), crashes("mgr.n2", 4)),
    "warning service:mgr:n2 SERVICE_DOWN",
    "The manager on n2 keeps exiting.",
  ],
  [
    "a gateway whose port is taken",
    all(
      gateway(["n2"]),
      set({
        exits: [
          { member: ref("n2"), kind: "share", error: "failed to bind address: Address already in use" },
        ],
      }),
    ),
    "error service:share:n2 SERVICE_DOWN",
    "All shares are offline.",
    "Stop the program that uses the daemon's port.",
    "microceph restart share --target n2",
  ],
  [
    "a gateway that does not answer its probe",
    all(
      gateway(["n1", "n2"]),
      condition("SERVICE_NOT_ANSWERING", "no reply in 2 s", {
        subject: { member: ref("n2"), service: "share" },
      }),
    ),
    "warning service:share:n2 SERVICE_DOWN",
    "The share gateway on n2 does not answer.",
    "no reply in 2 s.",
  ],
  [
    "a wrong clock",
    skew("n2"),
    "warning clock CLOCK_SKEW",
    "The clock of n2 differs",
    "apt-get install --yes chrony",
  ],
  [
    "a wrong clock of the monitors' leader",
    skew("n2", "n3"),
    "warning clock CLOCK_SKEW",
    "The clock of n1 differs",
  ],
  [
    "a full system disk",
    check("MON_DISK_CRIT!", "mon n1 is very low on available space", "mon.n1 has 4% avail"),
    "error system-disk:n1 SYSTEM_DISK_FULL",
    "Free up space on n1",
  ],
  [
    "a pause",
    check("OSDMAP_FLAGS", "pauserd,pausewr,noout flag(s) set"),
    "error flags FLAGS_SET",
    "ceph osd unset pause && ceph osd unset noout",
  ],
  [
    "a flag on an OSD",
    check("OSD_FLAGS", "flags set", "osd.1 has flags noin,noout"),
    "warning host-flags FLAGS_SET",
    "ceph osd unset-group noin,noout osd.1",
  ],
  [
    "a flag on a device class",
    check("OSD_FLAGS", "flags set", "device class 'ssd' has flags noout"),
    "warning host-flags FLAGS_SET",
    "ceph osd unset-group noout ssd",
  ],
  [
    "a flag that holds the cluster's scrubs up",
    all(check("OSDMAP_FLAGS", "noscrub flag(s) set"), check("PG_NOT_SCRUBBED")),
    "warning flags FLAGS_SET",
    "ceph osd unset noscrub",
  ],
  [
    "a flag that holds a pool's scrubs up",
    all(
      check("POOL_SCRUB_FLAGS", "flag(s) set", "Pool Fotos d'été has nodeep-scrub flag"),
      check("PG_NOT_DEEP_SCRUBBED"),
    ),
    "warning pool-flags FLAGS_SET",
    "ceph osd pool set 'Fotos d'\\''été' nodeep-scrub 0",
  ],
  [
    "a full OSD",
    all(
      check("POOL_FULL"),
      check("OSD_NEARFULL"),
      check("POOL_NEARFULL"),
      check("OSD_FULL!"),
      condition("OSD_FULL", "osd.1 on n1 is 95 % full", {
        ...checkTraits("OSD_FULL"),
        severity: "error",
        advice: say`add a disk to n1`,
      }),
    ),
    "error space OSD_FULL",
    "osd.1 on n1 is 95 % full.",
    "Writes wait",
    "Add a disk to n1.",
  ],
  [
    "a quota",
    check("POOL_FULL", "1 pool(s) full", "pool 'data' is full (running out of quota)"),
    "warning symptom:POOL_FULL POOL_FULL",
    "quota",
    "pool 'data' is full",
  ],
  [
    "a recovery",
    all(
      check("PG_DEGRADED"),
      set({ groupStates: ["active+recovering+degraded"] }),
      health({ recovery: { degraded: 9, misplaced: 0, percent: 50, secondsLeft: 200 } }),
    ),
    "warning recovery RECOVERING",
    "about 4 minutes",
  ],
  ["brief peering", peering(5), "warning recovery RECOVERING", "for a few seconds", "is unknown"],
  ["brief peering during a recovery", all(peering(5), check("PG_DEGRADED")), "warning recovery RECOVERING"],
  ["lasting peering", peering(30), "error symptom:PG_AVAILABILITY PG_AVAILABILITY", "cannot be read"],
  [
    "brief peering beside a group that is down",
    all(peering(5), set({ groupStates: ["peering", "down"] })),
    "error symptom:PG_AVAILABILITY PG_AVAILABILITY",
  ],
  [
    "active groups whose new OSDs are still being filled",
    all(check("PG_DEGRADED"), set({ snapshot: filling, groupStates: ["active+recovering+degraded"] })),
    "warning recovery RECOVERING",
    "available, but only 1 of 3 copies remains",
  ],
  [
    "a recovery that makes no progress",
    all(check("PG_DEGRADED"), set({ groupStates: ["active+degraded"], recoveryProgressAt: 0 })),
    "warning recovery RECOVERY_STALLED",
    "restored none of them for over 30 minutes",
  ],
  [
    "a recovery that waits for space after a disk was added",
    all(
      check("PG_RECOVERY_FULL!", "Full OSDs blocking recovery: 2 pgs recovery_toofull"),
      check("PG_DEGRADED"),
    ),
    "error symptom:PG_RECOVERY_FULL PG_RECOVERY_FULL",
    "If you have just added a disk or deleted data, wait",
  ],
  [
    "more copies than hosts",
    all(check("PG_DEGRADED"), set({ snapshot: wider })),
    "warning disks TOO_FEW_DISKS",
    "all copies of pool data",
    "3 of 4 copies",
    "add another machine first, because every host already has a disk",
  ],
  [
    "placement groups that have not yet reported an OSD that has started",
    all(check("PG_DEGRADED"), set({ snapshot: lagging, groupStates: ["active+undersized+degraded"] })),
    "warning recovery RECOVERING",
  ],
  [
    "more shards than hosts, before Ceph reports them",
    set({ snapshot: widerErasure, groupStates: ["active+undersized+remapped"] }),
    "warning disks TOO_FEW_DISKS",
    "\nAdd a disk. If each copy",
  ],
  [
    "a system disk that fills up, before the detail is read",
    check("MON_DISK_LOW", "mon n2 is low on available space"),
    "warning system-disk:n2 SYSTEM_DISK_FULL",
  ],
  [
    "a planned shutdown",
    all(osdDown(1), osdDown(2), osdDown(3), condition("CLUSTER_SHUT_DOWN", "Ceph has stopped. Start it.")),
    "error shutdown CLUSTER_SHUT_DOWN",
    "Your data stays on the disks",
  ],
  [
    "no disks",
    all(set({ disks: [] }), health({ osds: { total: 0, up: 0, in: 0 } }), check("TOO_FEW_OSDS")),
    "warning disks NO_DISKS",
    "microceph disk add PATH",
  ],
  [
    "lost objects",
    all(check("PG_DAMAGED!"), check("PG_DEGRADED"), check("OBJECT_UNFOUND")),
    "error unreadable-data DATA_UNREADABLE",
    "Do not erase",
  ],
  [
    "a fault of this node",
    condition("VOTER_SILENT", "", {
      isLocal: true,
      problem: say`etcd on ${thisNode} does not respond`,
      advice: say`restart microcephd on ${thisNode}`,
    }),
    "warning symptom:VOTER_SILENT:n1 VOTER_SILENT",
    "etcd on n1",
    "Restart microcephd on n1.",
  ],
  [
    "a check of a later Ceph",
    check("NEW_CHECK!", "something new", "in detail"),
    "error symptom:NEW_CHECK NEW_CHECK",
    "something new",
    "in detail",
  ],
];
