import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { type DeepReadonly, flag, name, type Shape, text, time } from "../../api/contract/shape.ts";
import { messageOf } from "../../errors/microceph-error.ts";
import { checkDiskRequest } from "./disk-request.ts";

/** An OSD of the cluster; the first three keys are MicroCeph's. */
export const configuredDisk = z.object({
  osd: z.int().min(0),
  path: z.string(),
  location: z.string().describe("name of its node"),
  state: z
    .string()
    .optional()
    .describe("running, or what keeps it: starting, waiting (it ended and starts again), stopped …"),
  reason: text.optional().describe("why it does not run, or what is wrong with it"),
});
export type ConfiguredDisk = Shape<typeof configuredDisk>;

/** An empty block device of the asked node. */
const availableDisk = z.object({
  model: z.string(),
  sizeBytes: z.int().min(0),
  type: z.string(),
  path: z.string(),
});
export type AvailableDisk = Shape<typeof availableDisk>;

/** A whole disk of a member, whether it can be an OSD or not. */
export const inventoryDisk = z.object({
  path: z.string().describe("stable: by-id, else by-path, else the kernel's"),
  device: z.string().describe("the kernel's own, /dev/sda"),
  byId: z.string().nullable(),
  byPath: z.string().nullable(),
  model: z.string(),
  vendor: z.string(),
  sizeBytes: z.int().min(0),
  type: z.string().describe("nvme, scsi, sata, usb, virtio, mmc, loop, multipath or other"),
  rotational: z.boolean(),
  available: z.boolean(),
  reasons: z.array(text).describe("why it is not available; empty when it is"),
  wipeable: z.boolean().describe("only its content is in the way: --wipe would make it available"),
});
export type InventoryDisk = Shape<typeof inventoryDisk>;

/** The disks of one member, as it said itself. */
const nodeInventory = z.object({
  location: name,
  asOf: time,
  disks: z.array(inventoryDisk),
});
export type NodeInventory = Shape<typeof nodeInventory>;

/** MicroCeph's keys. */
export const encryptionSupport = z.object({
  supported: z.boolean(),
  reason_unsupported: text.describe("empty when it is supported"),
});

const match = z.string().max(10_240);
const size = z.string().max(32);
const device = z.string().max(1024).nullable();

/** MicroCeph's body keys, and `all_available`. The job's result is a `DiskReport`. */
export const diskRequestFields = z.strictObject({
  path: z
    .union([z.string(), z.array(z.string().min(1)).max(1000)], "it takes a path, or a list of up to 1000")
    .default([])
    .describe("block devices, or one loop,SIZE,COUNT"),
  all_available: flag("every disk that is available"),
  wipe: flag("erase what is on the devices; refused while in use"),
  encrypt: z.boolean().default(false),
  waldev: device.default(null).describe("device for the write-ahead log of the one OSD"),
  walwipe: z.boolean().default(false),
  walencrypt: z.boolean().default(false),
  dbdev: device.default(null).describe("device for the database of the one OSD"),
  dbwipe: z.boolean().default(false),
  dbencrypt: z.boolean().default(false),
  osd_match: match.default("").describe("expression that chooses the disks"),
  wal_match: match.default("").describe("expression that chooses disks for partitions of write-ahead logs"),
  wal_size: size.default("").describe("size of each, 4GiB"),
  db_match: match.default("").describe("expression that chooses disks for partitions of databases"),
  db_size: size.default("").describe("size of each, 60GiB"),
  dry_run: flag("only say what would be made"),
});
const addDisksRequest = diskRequestFields.superRefine((request, context) => {
  try {
    checkDiskRequest(request);
  } catch (error) {
    context.addIssue({ code: "custom", message: messageOf(error) });
  }
});

export type PlannedPartition = Readonly<{
  kind: "wal" | "db";
  parent: string;
  number: number;
  sizeBytes: number;
  /** What becomes of the disk's partition table. */
  action: "new" | "append" | "reset";
}>;

/** What became of each disk; `error` is empty on success. */
export type DiskReport = DeepReadonly<{
  report: { path: string; report: "Success" | "Failure"; error: string }[];
  /** What is made otherwise than it was asked for. */
  warnings?: string[];
  /** Of a dry run: what would be made. */
  dryRun?: {
    devices: Pick<InventoryDisk, "path" | "model" | "vendor" | "type" | "sizeBytes">[];
    plan: { path: string; wal: PlannedPartition | null; db: PlannedPartition | null }[];
  };
}>;

const osdParams = z.strictObject({
  osdid: z.coerce
    .number<number>()
    .int()
    .min(0)
    .max(2 ** 31 - 1),
});
/** MicroCeph's fields. */
const removeDiskRequest = z.strictObject({
  bypass_safety_checks: flag("remove it whatever it holds: data may be lost"),
  confirm_crush_downgrade: flag(
    "let the failure domain become osd when too few hosts or racks have OSDs without it",
  ),
  prohibit_crush_scaledown: flag("keep the failure domain then, with fewer copies than configured"),
});
const replaceDiskRequest = z.strictObject({
  path: z.string().min(1).max(4096).describe("the new disk"),
  wipe: flag("erase what is on the new disk"),
  encrypt: z.boolean().default(false),
  bypass_safety_checks: flag("replace it whatever the old one holds: what only it has is lost"),
});
const adoptDisksRequest = z.strictObject({
  dry_run: flag("only say what is found"),
  without_monitors: flag(
    "believe what disks say of themselves, because no monitor can be asked; what is encrypted stays closed",
  ),
});
/** An OSD of this cluster that was found on a disk. */
const adoptedDisk = z.object({
  osd: z.int(),
  path: z.string(),
  report: z.enum(["Success", "Failure", "Found"]),
  error: text,
});
export type AdoptedDisk = Shape<typeof adoptedDisk>;

const osdActionRequest = z.strictObject({});

export const diskEndpoints = {
  disks: {
    summary: "All OSDs with their disks",
    reply: z.array(configuredDisk),
  },
  availableDisks: {
    summary: "Empty block devices of this node",
    reply: z.array(availableDisk),
  },
  diskInventory: {
    summary: "Every whole disk of every member, and why it is not available, as each last said",
    reply: z.array(nodeInventory),
  },
  removeDisk: {
    summary:
      "Take an OSD of any member out of Ceph: its data moves first. The job's result: {osd, uuid, cleaned}",
    params: osdParams,
    body: removeDiskRequest,
  },
  adoptDisks: {
    summary:
      "Let OSDs of this cluster run that lie on disks of this node. The job's result: {report: [{osd, path, report, error}]}",
    body: adoptDisksRequest,
  },
  replaceDisk: {
    summary:
      "Give an OSD another disk of this node: its number and its weight stay. The job's result: {osd, path}",
    params: osdParams,
    body: replaceDiskRequest,
  },
  vacateDisk: {
    summary:
      "Take an OSD of any member off its disk; its number and its weight wait for replaceDisk. The job's result: {osd}",
    params: osdParams,
    body: replaceDiskRequest.pick({ bypass_safety_checks: true }),
  },
  wipeDisk: {
    summary: "Erase a disk of this node that nothing uses, so that it is available: what is on it is lost",
    body: z.strictObject({ path: z.string().min(1).max(4096), confirmed: z.literal(true) }),
    reply: z.object({ path: z.string() }),
  },
  cancelDiskRemoval: {
    summary: "Call the removal of an OSD off; it gets its data back",
    params: osdParams,
    body: osdActionRequest,
    reply: z.object({ osd: z.int() }),
  },
  restartOsd: {
    summary: "Restart one OSD of this node",
    params: osdParams,
    body: osdActionRequest,
  },
  stopOsd: {
    summary: "Stop one OSD of this node; it stays stopped, also over a boot",
    params: osdParams,
    body: osdActionRequest,
  },
  startOsd: {
    summary: "Start an OSD of this node that was stopped",
    params: osdParams,
    body: osdActionRequest,
  },
  rotateOsdKey: {
    summary: "Give an encrypted OSD of this node another key",
    params: osdParams,
    body: osdActionRequest,
  },
  rekeyOsd: {
    summary: "Give an OSD of this node another key to Ceph, and restart it",
    params: osdParams,
    body: osdActionRequest,
  },
  encryptionSupport: {
    summary: "Whether this node can encrypt disks, or what is missing",
    reply: encryptionSupport,
  },
  addDisks: {
    summary: "Make OSDs of disks of this node",
    body: addDisksRequest,
  },
} as const satisfies Record<string, Endpoint>;
