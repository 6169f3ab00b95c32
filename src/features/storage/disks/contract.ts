import { z } from "zod";
import { availableDisk, configuredDisk, inventoryDisk, nodeInventory } from "#api/contract/disks.ts";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { outlook } from "#api/contract/outlook.ts";
import { flag, refusal, type Shape, text, unchangedFlag } from "#api/contract/shape.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { singleRestartRequest } from "#features/cluster/permits/contract.ts";
import { classPlan } from "#features/storage/pools/contract.ts";
import { deviceClass } from "#features/storage/pools/storage-contract.ts";
import { checkDiskRequest } from "./adding/disk-request.ts";

/** MicroCeph's keys. */
export const encryptionSupport = z.object({
  supported: z.boolean(),
  reason_unsupported: text.describe("why encryption is not supported; empty if it is supported"),
});

const match = z.string().max(10_240);
const size = z.string().max(32);
const device = z.string().max(1024).nullable();

/** MicroCeph's body keys, and some of our own. The job's result is a `DiskReport`. */
export const diskRequestFields = z.strictObject({
  path: z
    .union(
      [z.string(), z.array(z.string().min(1)).max(1000)],
      "must be a path, or a list of up to 1000 paths",
    )
    .default([])
    .describe("paths of block devices, or a single loop file specification (loop,SIZE,COUNT)"),
  all_available: flag("use every available disk"),
  wipe: flag("discard existing data on the devices without overwriting it; refused for devices in use"),
  encrypt: flag("encrypt the OSDs with their WAL and DB; if false, they are encrypted if all other OSDs are"),
  // It has no default, so that a request without it can be relayed to a member of 0.4.0.
  without_encryption: z
    .boolean()
    .optional()
    .describe("do not encrypt the OSDs, although all other OSDs are encrypted"),
  waldev: device.default(null).describe("device for the write-ahead log (WAL); requires a single OSD"),
  walwipe: z.boolean().default(false),
  walencrypt: z.boolean().default(false),
  dbdev: device.default(null).describe("device for the metadata database (DB); requires a single OSD"),
  dbwipe: z.boolean().default(false),
  dbencrypt: z.boolean().default(false),
  osd_match: match.default("").describe("expression that chooses the disks"),
  wal_match: match
    .default("")
    .describe("expression that chooses the disks on which write-ahead log (WAL) partitions are created"),
  wal_size: size.default("").describe("size of each WAL partition, for example 4GiB"),
  db_match: match
    .default("")
    .describe("expression that chooses the disks on which database (DB) partitions are created"),
  db_size: size.default("").describe("size of each DB partition, for example 60GiB"),
  dry_run: flag("report what would be created, without changing anything"),
  class: deviceClass.optional().describe("device class of the new OSDs (default: Ceph's guess, hdd or ssd)"),
});
const addDisksRequest = diskRequestFields.superRefine((request, context) => {
  try {
    checkDiskRequest(request);
  } catch (error) {
    context.addIssue({ code: "custom", message: messageOf(error) });
  }
});

const plannedPartition = z.object({
  kind: z.enum(["wal", "db"]),
  parent: z.string(),
  number: z.number(),
  sizeBytes: z.number(),
  /** What becomes of the disk's partition table. */
  action: z.enum(["new", "append", "reset"]),
});
export type PlannedPartition = Shape<typeof plannedPartition>;

/** What became of each disk; `error` is empty on success. */
const diskReport = z.object({
  report: z.array(
    z.object({
      path: z.string(),
      report: z.enum(["Success", "Failure"]),
      error: z.string(),
      /** The parts of `error`, if it has a code. The jobs of earlier versions did not store them. */
      cause: z.object({ code: z.string(), message: z.string() }).optional(),
    }),
  ),
  /** What is made otherwise than it was asked for. */
  warnings: z.array(z.string()).optional(),
  /** Of a dry run: what would be made. */
  dryRun: z
    .object({
      devices: z.array(
        inventoryDisk.pick({ path: true, model: true, vendor: true, type: true, sizeBytes: true }),
      ),
      plan: z.array(
        z.object({ path: z.string(), wal: plannedPartition.nullable(), db: plannedPartition.nullable() }),
      ),
      /** True if the request had a WAL or DB expression, even one that matched no disk. */
      hasAuxMatch: z.boolean().optional(),
    })
    .optional(),
});
export type DiskReport = Shape<typeof diskReport>;

export const osdParams = z.strictObject({
  osdid: z.coerce
    .number<number>()
    .int()
    .min(0)
    .max(2 ** 31 - 1),
});
/** MicroCeph's fields. */
const removeDiskRequest = z.strictObject({
  bypass_safety_checks: flag("remove the OSD immediately; data that has no other replica is lost"),
  confirm_crush_downgrade: flag("change the failure domain to osd if too few hosts or racks would have OSDs"),
  prohibit_crush_scaledown: flag(
    "keep the failure domain even if too few hosts or racks remain; data then has fewer replicas than configured",
  ),
});
export const replaceDiskRequest = z.strictObject({
  path: z.string().min(1).max(4096).describe("the new disk"),
  wipe: flag("discard existing data on the new disk without overwriting it"),
  encrypt: z.boolean().default(false).describe("encrypt the new OSD even if the old one was not encrypted"),
  without_encryption: z
    .boolean()
    .optional()
    .describe("do not encrypt the new OSD, although the old one was encrypted"),
  without_db: z
    .boolean()
    .optional()
    .describe("keep the DB and the WAL on the new disk, although the old OSD had them on another device"),
  add_first: z
    .boolean()
    .optional()
    .describe(
      "true: add the new disk as a new OSD, and remove the old OSD only when no data depends on it; false: erase the old disk first, and keep the OSD's ID and weight (default: true, unless the old disk has failed or bypass_safety_checks is set)",
    ),
  bypass_safety_checks: flag("replace the disk immediately; data that has no other replica is lost"),
  confirm_no_redundancy: flag(
    "accept that some pools have no redundancy until Ceph has copied the data to the new disk, or that they survive fewer failures afterwards",
  ),
});
/** What the removal or replacement of an OSD would lead to. */
const diskPlan = z.object({ osd: z.int(), outlook, warnings: z.array(text), refused: refusal });
export type DiskPlan = Shape<typeof diskPlan>;
const adoptDisksRequest = z.strictObject({
  dry_run: flag("list the OSDs found, without starting them"),
  without_monitors: flag(
    "adopt the OSDs without checking them with Ceph's monitors; encrypted OSDs stay locked",
  ),
});
/** An OSD of this cluster that was found on a disk. */
const adoptedDisk = z.object({
  osd: z.int(),
  path: z.string(),
  report: z.enum(["Success", "Failure", "Found"]),
  error: z.string(),
});
export type AdoptedDisk = Shape<typeof adoptedDisk>;

export const diskClassRequest = z.strictObject({
  osds: z.array(z.int().min(0)).min(1).max(1000),
  class: deviceClass,
  consent: flag("accept the data movement"),
});

export const growDisksRequest = diskClassRequest.pick({ osds: true, consent: true });

const growthPlan = classPlan.extend({
  osds: z.array(z.int()).describe("the OSDs whose weights are raised or whose stores are expanded"),
  restarts: z
    .array(z.int())
    .optional()
    .describe("the OSDs that restart, one at a time, because their disks were enlarged"),
  gains: z
    .array(z.object({ pool: z.string(), bytes: z.number() }))
    .describe("how much more each pool could store afterwards; pools share this space"),
});
export type GrowthPlan = Shape<typeof growthPlan>;

const osdSize = z.object({
  size: z
    .object({
      storeBytes: z.number().describe("the size of the OSD's store, including a separate DB device"),
      addedBytes: z.number().describe("by how much the disk exceeds the store"),
      refused: z.boolean().describe("true if an expansion would destroy data"),
    })
    .nullable()
    .describe("null if the OSD or its disk is not on this node"),
  stuck: z.boolean().describe("true if the OSD runs, but has not joined the cluster"),
});
export type OsdSize = Shape<typeof osdSize>;

const osdActionRequest = z.strictObject({});

const osdResult = z.object({ osd: z.number(), warning: z.string().optional(), unchanged: unchangedFlag });
export type OsdResult = Shape<typeof osdResult>;

export const diskEndpoints = {
  disks: {
    summary: "All OSDs with their disks",
    reply: z.array(configuredDisk),
  },
  availableDisks: {
    summary: "List the empty block devices of this node",
    reply: z.array(availableDisk),
  },
  diskInventory: {
    summary: "The last reported disks of every member, with the reasons why a disk is unavailable",
    reply: z.array(nodeInventory),
  },
  removeDisk: {
    summary:
      "Move the data off an OSD on any member, then remove the OSD. The job's result is {osd, uuid, cleaned, warnings}. The warnings name the devices whose data is still readable",
    params: osdParams,
    body: removeDiskRequest,
    result: z.object({
      osd: z.number(),
      uuid: z.string(),
      cleaned: z.boolean(),
      warnings: z.array(z.string()).optional(),
    }),
  },
  planDiskRemoval: {
    summary: "Predict the effect of removing an OSD without changing anything",
    params: osdParams,
    body: removeDiskRequest,
    reply: diskPlan,
  },
  planDiskReplacement: {
    summary: "Predict the effect of replacing an OSD's disk without changing anything",
    params: osdParams,
    body: replaceDiskRequest,
    reply: diskPlan.extend({
      adds_first: z
        .boolean()
        .optional()
        .describe("true if the old disk would be erased last; omitted otherwise"),
    }),
  },
  planDiskClass: {
    summary: "Estimate the effect of a new device class for OSDs without changing anything",
    body: diskClassRequest,
    reply: classPlan,
  },
  setDiskClass: {
    summary: "Change the device class of OSDs on any members. The job's result is a ClassPlan object",
    body: diskClassRequest,
    result: classPlan,
  },
  planDiskGrowth: {
    summary: "Estimate the effect of raising the weights of OSDs to their sizes without changing anything",
    body: growDisksRequest,
    reply: growthPlan,
  },
  osdSize: {
    summary: "Whether the disk of an OSD of this node was enlarged",
    params: osdParams,
    reply: osdSize,
  },
  growDisks: {
    summary:
      "Expand the stores of OSDs on any members, and raise their CRUSH weights, to the sizes of their disks. The job's result is the reply of planDiskGrowth",
    body: growDisksRequest,
    result: growthPlan,
  },
  adoptDisks: {
    summary:
      "Start this cluster's OSDs found on the disks of this node. The job's result is {report: [{osd, path, report, error}]}",
    body: adoptDisksRequest,
    result: z.object({ report: z.array(adoptedDisk), warnings: z.array(z.string()).optional() }),
  },
  replaceDisk: {
    summary:
      "Replace the disk of an OSD with a disk of this node. The job's result is {osd, path, uuid}. If the request repeats a finished replacement whose OSD is running, the result is {osd, path, unchanged: true}. If the disk is added first, it becomes the new OSD newOsd",
    params: osdParams,
    body: replaceDiskRequest,
    result: z.object({
      osd: z.number(),
      path: z.string(),
      uuid: z.string().nullable().optional(),
      unchanged: z.literal(true).optional(),
      newOsd: z.number().optional(),
      warnings: z.array(z.string()).optional(),
    }),
  },
  confirmReplacement: {
    summary:
      "Check that a job of this node is still replacing an OSD, and still has its new disk. The leader asks this before it destroys the OSD",
    body: z.strictObject({ uuid: z.uuid() }),
    reply: z.object({}),
  },
  vacateDisk: {
    summary:
      "Stop using the disk of an OSD on any member, and keep the OSD's ID and weight for a replacement disk (see replaceDisk). The job's result is {osd}",
    params: osdParams,
    body: replaceDiskRequest.pick({ bypass_safety_checks: true }),
    result: osdResult,
  },
  wipeDisk: {
    summary:
      "Remove the signatures of an unused disk of this node to make it available; its data is lost, but is not overwritten",
    body: z.strictObject({ path: z.string().min(1).max(4096), confirmed: z.literal(true) }),
    reply: z.object({ path: z.string() }),
  },
  cancelDiskRemoval: {
    summary: "Cancel the removal of an OSD; its data moves back",
    params: osdParams,
    body: osdActionRequest,
    reply: z.object({ osd: z.int() }),
  },
  restartOsd: {
    summary: "Restart one OSD of this node",
    params: osdParams,
    body: singleRestartRequest,
    result: osdResult,
  },
  stopOsd: {
    summary: "Stop an OSD of this node; it stays stopped after a reboot",
    params: osdParams,
    body: singleRestartRequest.pick({ holder: true }),
    result: osdResult,
  },
  startOsd: {
    summary: "Start an OSD of this node that was stopped",
    params: osdParams,
    body: osdActionRequest,
    result: osdResult,
  },
  rotateOsdKey: {
    summary: "Rotate the encryption key of an OSD of this node",
    params: osdParams,
    body: osdActionRequest,
    result: osdResult,
  },
  rekeyOsd: {
    summary: "Rotate the CephX key of an OSD of this node, and restart the OSD",
    params: osdParams,
    body: singleRestartRequest,
    result: osdResult,
  },
  encryptionSupport: {
    summary: "Whether this node can encrypt disks, or what is missing",
    reply: encryptionSupport,
  },
  addDisks: {
    summary: "Create OSDs on disks of this node",
    body: addDisksRequest,
    result: diskReport,
  },
} as const satisfies Record<string, Endpoint>;
