import { z } from "zod";
import { logLines, name, type Shape, text, time } from "./shape.ts";

/** An OSD of the cluster; the first three keys are MicroCeph's. */
export const configuredDisk = z.object({
  osd: z.int().min(0),
  path: z.string(),
  location: z.string().describe("name of the node that hosts the OSD"),
  state: z
    .string()
    .optional()
    .describe(
      "state of the OSD, such as `running`, `starting`, `stopped`, or `waiting` (the OSD has exited and will be restarted)",
    ),
  reason: text.optional().describe("why the OSD is not running or not healthy"),
  logLines,
  awaitsZone: z
    .boolean()
    .optional()
    .describe("true if the OSD stores no data until its node has a zone; omitted otherwise"),
  encrypted: z.boolean().optional().describe("true if the OSD's data device is encrypted; omitted otherwise"),
  unencrypted: z
    .array(z.enum(["wal", "db"]))
    .optional()
    .describe("the parts of an encrypted OSD that are on an unencrypted device; omitted if there are none"),
});
export type ConfiguredDisk = Shape<typeof configuredDisk>;

/** An empty block device of the asked node. */
export const availableDisk = z.object({
  model: z.string(),
  sizeBytes: z.int().min(0),
  type: z.string(),
  path: z.string(),
});
export type AvailableDisk = Shape<typeof availableDisk>;

/** A whole disk or a partition of a member, whether it can be an OSD or not. */
export const inventoryDisk = z.object({
  path: z
    .string()
    .describe(
      "the most stable path of the disk: its /dev/disk/by-id link, otherwise its by-path link, otherwise its kernel name",
    ),
  device: z.string().describe("kernel name, for example /dev/sda"),
  byId: z.string().nullable(),
  byPath: z.string().nullable(),
  model: z.string(),
  vendor: z.string(),
  sizeBytes: z.int().min(0),
  type: z.string().describe("nvme, scsi, sata, usb, virtio, mmc, loop, multipath, partition or other"),
  rotational: z.boolean(),
  available: z.boolean(),
  reasons: z.array(text).describe("why the disk is unavailable; empty if it is available"),
  wipeable: z.boolean().describe("true if --wipe would make the disk available"),
});
export type InventoryDisk = Shape<typeof inventoryDisk>;

/** A device of a removed OSD whose data is still readable. */
export const unerasedDisk = z.object({
  osd: z.int().min(0).nullable().describe("null if the node has lost its list of such devices"),
  part: z.enum(["data", "wal", "db"]),
  path: text.describe("the last known path, which another disk may have now"),
  job: text.describe("ID of the node's job that erases the device, or that has failed to"),
  reason: text.optional().describe("why the device was not erased; omitted while the job is erasing it"),
  fault: z
    .enum(["stopped", "waiting"])
    .optional()
    .describe("set if an erasure has stopped unexpectedly, or has waited for its device for a minute"),
});
export type UnerasedDisk = Shape<typeof unerasedDisk>;

/** The disks of one member, as it said itself. */
export const nodeInventory = z.object({
  location: name,
  asOf: time,
  disks: z.array(inventoryDisk),
  partitions: z
    .array(inventoryDisk)
    .optional()
    .describe("unused Linux partitions, which are never chosen automatically; omitted if there are none"),
  unerased: z
    .array(unerasedDisk)
    .optional()
    .describe("the devices of removed OSDs whose data is still readable; omitted if there are none"),
  unknownHealth: z
    .array(z.string())
    .optional()
    .describe("kernel names of the disks that have no recent SMART data; omitted if there are none"),
});
export type NodeInventory = Shape<typeof nodeInventory>;
