import { z } from "zod";
import { ipAddress } from "#ids/address.ts";
import type { Json } from "#ids/json.ts";

const time = z.iso.datetime({ offset: true });
const port = z.int().min(0).max(65535);
const version = z.string().max(128);

/** The maximum lengths of the lists in a node's facts. */
export const factLimits = {
  addresses: 64,
  osds: 512,
  services: 128,
  exits: 16,
  unreached: 32,
  missingExports: 4,
  cephLinks: 4,
  virtualIps: 4,
  notAnswering: 16,
  devicesOfOsd: 8,
  otherDisks: 16,
  partitions: 8,
  /** The maximum length of a failed probe's description, in characters. */
  probeProblem: 500,
  voterChangeError: 300,
  memoryGroups: 64,
} as const;

const osdDevice = z.object({
  role: z.enum(["data", "db", "wal"]),
  /** The kernel's name for the disk, such as `sda`, or the OSD's path if it is on no such disk. */
  name: z.string().max(128),
  model: z.string().max(128),
  serial: z.string().max(128),
  /** The size of the OSD's device, which may be only a part of the disk. */
  bytes: z.number(),
  /** Sentences that describe signs of failure of the disk. */
  signs: z.array(z.string().max(200)).max(8).optional(),
  /** True if the owner can accept all of the signs. */
  isAcceptable: z.boolean().optional(),
  /** Whether the node has recent SMART data of the disk. Absent for a virtual device. */
  hasSmart: z.boolean().optional(),
  /** True while the disk completes no request. The field is omitted otherwise. */
  isHung: z.boolean().optional(),
});
const otherDisk = osdDevice.omit({ role: true, isHung: true }).required({ signs: true, hasSmart: true });

const byteCount = z.number().min(0);
const memoryFacts = z.object({
  /** The RAM, or the limit of the control group if that is lower. */
  totalBytes: byteCount,
  limitedByCgroup: z.boolean(),
  /** The memory that Ceph and microcephd may use. */
  budgetBytes: byteCount,
  /**
   * The daemons' expected use with their current memory targets. The next two assume the smallest and the
   * recommended targets.
   */
  plannedBytes: byteCount,
  minimumBytes: byteCount,
  recommendedBytes: byteCount,
  daemons: z
    .array(
      z.object({
        type: z.string().max(128),
        count: z.int().min(1).max(10_000),
        /** The memory target of each daemon in this group, or its estimated use if it has no target. */
        bytes: byteCount,
        /**
         * Where `bytes` comes from: "default" (Ceph's default), "budget" (lowered to fit the budget), "pending" (the
         * new target is not applied yet), "operator" (set in Ceph's configuration) or "estimate".
         */
        source: z.string().max(32),
      }),
    )
    .max(factLimits.memoryGroups),
});

const logLines = z.array(z.string().max(500)).max(4);

/**
 * The facts that code outside `features` gathers or reads. A feature declares any other fact as a `FactKind`. Facts
 * that an earlier version stored may lack each optional field. Lists may be truncated, and most optional lists are
 * omitted if they are empty.
 */
export const coreFacts = z.object({
  name: z.string().min(1).max(253),
  /** The IP addresses on which the node's mesh and lobby listen. */
  addresses: z.array(ipAddress).max(factLimits.addresses),
  meshPort: port,
  lobbyPort: port,
  version,
  build: version.optional(),
  cephVersion: version,
  etcdVersion: version,
  disks: z.custom<Json>((value) => value !== undefined, "missing"),
  /** The unused partitions. They are not among `disks`, from which spare disks are chosen. */
  partitions: z.array(z.unknown()).optional(),
  updatedAt: time,
  osds: z
    .array(
      z.object({
        osd: z.int().min(0),
        path: z.string().max(512),
        uuid: z.string().max(64),
        /** The daemon's state as its supervisor reports it. */
        state: z.string().max(32).optional(),
        /** Why the daemon is not running, followed by the last error in its log. */
        reason: z.string().max(1000).optional(),
        /** The two parts of `reason`, if it contains a line of the log. */
        separated: z.object({ reason: z.string().max(1000), logLines }).optional(),
        /** The `OsdFault` that `reason` describes. */
        fault: z.string().max(32).optional(),
        /** True if the data device is encrypted. The field is omitted otherwise. */
        encrypted: z.boolean().optional(),
        /** The parts of an encrypted OSD that are on an unencrypted device. */
        unencrypted: z
          .array(z.enum(["wal", "db"]))
          .max(2)
          .optional(),
        /** Present while the disk is larger than the OSD's store. */
        enlarged: z
          .object({ storeBytes: z.number().min(0), addedBytes: z.number().min(0), refused: z.boolean() })
          .optional(),
        devices: z.array(osdDevice).max(factLimits.devicesOfOsd).optional(),
      }),
    )
    .max(factLimits.osds),
  /** The physical disks that hold no OSD, such as the system disk or a backup disk. */
  otherDisks: z.array(otherDisk).max(factLimits.otherDisks).optional(),
  services: z.array(z.string().max(128)).max(factLimits.services),
  /** The services whose daemon has exited and is waiting to be restarted. */
  failing: z.array(z.string().max(128)).max(factLimits.services).optional(),
  /** The last error of each such daemon. */
  exits: z
    .array(
      z.object({
        kind: z.string().max(128),
        osd: z.int().optional(),
        error: z.string().max(1000).nullable(),
        /** Present if `error` is a line of the daemon's log. It then takes the place of `error`, which 0.4.0 reads. */
        logLines: logLines.optional(),
      }),
    )
    .max(factLimits.exits)
    .optional(),
  /** The daemons, such as `osd.3`, that are repeatedly killed by SIGKILL. */
  killed: z.array(z.string().max(128)).max(factLimits.exits).optional(),
  /** The exports that the node's NFS gateway could not mount. */
  missingExports: z.array(z.string().max(1024)).max(factLimits.missingExports).optional(),
  /** Why the node's SMB gateway could not apply the current shares and users. */
  shareUpdateError: z.string().max(500).optional(),
  /** True if the node's SMB gateway serves all shares read-only, because its Samba could empty files. */
  sharesReadOnly: z.boolean().optional(),
  /** The connection limit of the node's SMB gateway, if the gateway has reached it recently. */
  reachedShareLimit: z.int().positive().optional(),
  /** True if the module of the node's SMB gateway does not fit its Samba. */
  shareModuleMismatch: z.boolean().optional(),
  /** Why this candidate for the virtual IP could not start the gateways that must run on its holder. */
  gatewayObstacle: z.string().max(500).optional(),
  /** The members that this node cannot reach although other members can. */
  unreached: z.array(z.string().max(128)).max(factLimits.unreached).optional(),
  /** The services that are deployed on the node and fail their probes. */
  notAnswering: z
    .array(
      z.object({
        service: z.string().max(128),
        /** What the probe found, worded as the rest of a sentence that begins with "The daemon". */
        problem: z.string().max(factLimits.probeProblem),
        /** The last error in the daemon's log. */
        lastError: z.string().max(500).nullable(),
      }),
    )
    .max(factLimits.notAnswering)
    .optional(),
  /** The newest format that the node's version supports. Absent if that is the initial format. */
  format: z.int().min(1).optional(),
  // Only 0.4.0 reads the next five fields. Without them, it takes a member for an older version: for example, it
  // refuses to configure SMB, and does not let that member become a voter of an adopted cluster.
  namesMemory: z.boolean().optional(),
  knowsOrigin: z.boolean().optional(),
  serviceKinds: z.array(z.string().max(128)).max(factLimits.services).optional(),
  announcesName: z.boolean().optional(),
  separatesClientLists: z.boolean().optional(),
  /** The node's Ceph addresses that have an outage or are on Wi-Fi. 0.4.0 requires the list, even if it is empty. */
  cephLinks: z
    .array(
      z.object({
        interface: z.string().max(32),
        address: ipAddress,
        /** Why the address is currently unavailable: "no-carrier" or "no-address". */
        outage: z.string().max(32).optional(),
        wireless: z.boolean().optional(),
      }),
    )
    .max(factLimits.cephLinks)
    .optional(),
  /** Network cards in Ceph's networks that have negotiated 100 Mbit/s or less. */
  slowLinks: z
    .array(z.object({ interface: z.string().max(32), megabits: z.number() }))
    .max(factLimits.cephLinks)
    .optional(),
  /** The virtual IPs that the node currently holds. */
  virtualIps: z
    .array(z.object({ address: ipAddress, since: time }))
    .max(factLimits.virtualIps)
    .optional(),
  /** Evidence that the data of a monitor, or of the cluster's only voter, was rolled back to an older state. */
  rollback: z
    .object({
      /** Set if an OSD on this node has a newer OSD map than the monitors have. */
      osdMaps: z.object({ osdEpoch: z.int().min(0) }).optional(),
      /** The generation of the decisions that a member has in its journal, but the only voter's etcd lacks. */
      journalGeneration: z.int().min(1).optional(),
    })
    .optional(),
  /** What this voter cannot repair: the first few keys with damaged values, and the loss of a successor key. */
  etcd: z.object({ damaged: z.array(z.string().max(200)).max(5), keyLost: z.boolean() }).optional(),
  /** The change of voters that keeps failing. Only the leader publishes this field. */
  stuckVoterChange: z
    .object({
      handle: z.string().max(253),
      isRemoval: z.boolean(),
      error: z.string().max(factLimits.voterChangeError),
    })
    .optional(),
  /** The node's memory, and how it is divided among the daemons. */
  memory: memoryFacts.optional(),
  /** How many addresses, disks, OSDs and services were omitted to keep the facts within their size limit. */
  leftOut: z.record(z.string().max(32), z.int().min(1)).optional(),
});

/** Unknown fields are preserved, because features and later versions report more facts. */
export const nodeFacts = coreFacts.loose();
