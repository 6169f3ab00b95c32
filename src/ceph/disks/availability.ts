import type { BlockDevice } from "./inventory.ts";

/** What is known of a device besides what the kernel lists. */
export interface DeviceFindings {
  /** Why it belongs to an OSD: `is osd.3 already`, `sdb1 is the DB of osd.3 already`. */
  readonly osds: readonly string[];
  /** Something has it open for itself, in whatever namespace. */
  readonly claimed: boolean;
  /** What is on it: `ext4`, `data at byte 512`; null when it is empty. */
  readonly content: string | null;
  /** It could not be read in the time allowed, or at all. */
  readonly unreadable: string | null;
}

/**
 * Why a device cannot be made an OSD as it is, in words; none when it can. `wipeable`: with --wipe it could.
 * `leastBytes` is 0 for a device that is to hold a log or a database.
 */
export function unavailability(
  device: BlockDevice,
  found: DeviceFindings,
  leastBytes: number,
): { readonly reasons: readonly string[]; readonly wipeable: boolean } {
  const reasons: string[] = [...found.osds, ...device.usedBy];
  if (device.readOnly) reasons.push("is read-only");
  if (device.bytes < leastBytes) reasons.push("is smaller than 512 MiB");
  if (found.unreadable !== null) reasons.push(found.unreadable);
  if (reasons.length === 0 && found.claimed) reasons.push("is in use by the kernel or another program");
  const hard = reasons.length > 0;
  if (device.partitions.length > 0) reasons.push(`has the partitions ${device.partitions.join(", ")}`);
  if (found.content !== null && (!hard || found.osds.length === 0)) reasons.push(`holds ${found.content}`);
  return { reasons, wipeable: !hard && reasons.length > 0 };
}
