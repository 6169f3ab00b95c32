import { join } from "node:path";
import { z } from "zod";
import { writeFileAtomic } from "#files/atomic-file.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import type { OsdId } from "#ids/ids.ts";
import type { CephPaths } from "../../config/ceph-paths.ts";

const label = z.string().max(128);
const sentences = z.array(z.string().max(200)).max(8);
const mostRecords = 8;

/** A SMART value that speaks against a disk. It is guessed if smartctl does not know what it means for this model. */
const smartFinding = z.object({ key: label, value: z.number(), sign: z.string(), isGuessed: z.boolean() });
export type SmartFinding = z.infer<typeof smartFinding>;

/** By the keys of the findings. */
export const smartValues = z.record(label, z.number());
export type SmartValues = z.infer<typeof smartValues>;

/** A physical disk that holds an OSD's data, DB or WAL, as the OSD's node last saw that disk. */
export const deviceRecord = z.object({
  role: z.enum(["data", "db", "wal"]),
  /** The kernel's name of the disk. If no physical disk is known for the OSD, this is the OSD's path instead. */
  name: label,
  model: label,
  serial: label,
  /** The sysfs file that switches the LED of the disk's slot. */
  led: z.string().max(1024).nullable(),
  /** The size of the OSD's device, which may be only a part of the disk. */
  bytes: z.number(),
  /**
   * What SMART reports: the `findings` that the owner can accept, and the other `signs` of failure. `baseline` is the
   * lowest defect count seen on this disk, from which new defects are counted. Guessed values count once they exceed
   * the `first` ones. `readAt` is the time of the last report, which earlier versions did not store.
   */
  smart: z
    .object({
      signs: sentences,
      baseline: z.number(),
      readAt: z.number().optional(),
      findings: z.array(smartFinding).optional(),
      first: smartValues.optional(),
    })
    .optional(),
  /** Whether the SMART report is recent. Absent for a virtual device. */
  hasSmart: z.boolean().optional(),
  ioErrors: z.object({ count: z.int(), lastAt: z.number() }).optional(),
  /** The current signs that the disk is failing. */
  signs: sentences.optional(),
  /** True if there are signs, and the owner can accept all of them. */
  isAcceptable: z.boolean().optional(),
});
export type DeviceRecord = Readonly<z.infer<typeof deviceRecord>>;

export const deviceRecordsFile = "devices.json";

const fileOf = (paths: CephPaths, osd: OsdId): string => join(paths.dataDir("osd", osd), deviceRecordsFile);

/**
 * The stored records of an OSD's disks. Empty if the file is missing or unreadable, in which case microcephd writes the
 * file again later.
 */
export async function readDeviceRecords(paths: CephPaths, osd: OsdId): Promise<DeviceRecord[]> {
  try {
    const text = (await readUntrustedFile(fileOf(paths, osd))) ?? "[]";
    return z.array(deviceRecord).max(mostRecords).parse(JSON.parse(text));
  } catch {
    return [];
  }
}

export function writeDeviceRecords(
  paths: CephPaths,
  osd: OsdId,
  records: readonly DeviceRecord[],
): Promise<void> {
  return writeFileAtomic(fileOf(paths, osd), JSON.stringify(records.slice(0, mostRecords)));
}
