import type { BlockDevice } from "./inventory.ts";
import type { Content } from "./signature.ts";

/** What is known about a device in addition to the kernel's listing. */
export interface DeviceFindings {
  /**
   * The reasons why the device belongs to an OSD, such as `is osd.3 already` or
   * `sdb1 is the DB of osd.3 already`.
   */
  readonly osds: readonly string[];
  /** Whether the device is open exclusively, in any namespace. */
  readonly claimed: boolean;
  /** The device's content; null if it is empty. */
  readonly content: Content | null;
  readonly isOnRbd: boolean;
  /** Why the device could not be read, or not in time; null if it was read. */
  readonly unreadable: string | null;
  /** Why the host needs this partition, whatever it contains. */
  readonly systemUse?: string;
}

/**
 * The reasons why a device cannot become an OSD in its current state; empty if it can. `wipeable` is true if --wipe
 * would make the device usable. `leastBytes` is the minimum size, which is 0 for a WAL or DB device.
 */
export function unavailability(
  device: BlockDevice,
  found: DeviceFindings,
  leastBytes: number,
): { readonly reasons: readonly string[]; readonly wipeable: boolean; readonly isTemporary: boolean } {
  const reasons: string[] = [...found.osds, ...device.usedBy];
  if (found.systemUse !== undefined) reasons.push(found.systemUse);
  if (device.readOnly) reasons.push("is read-only");
  if (device.isZoned) reasons.push("is a host-managed SMR or zoned disk, which Ceph cannot write to");
  if (device.bytes < leastBytes) reasons.push("is smaller than 512 MiB");
  if (found.isOnRbd)
    reasons.push("is a mapped RBD image or part of one, and an OSD cannot be stored inside Ceph");
  if (found.unreadable !== null) reasons.push(found.unreadable);
  const isBusy = reasons.length === 0 && found.claimed;
  if (isBusy) reasons.push("is in use by the kernel or another program");
  const hard = reasons.length > 0;
  if (device.partitions.length > 0) reasons.push(`has the partitions ${device.partitions.join(", ")}`);
  if (found.content !== null && (!hard || found.osds.length === 0))
    reasons.push(`holds ${found.content.text}`);
  return { reasons, wipeable: !hard && reasons.length > 0, isTemporary: isBusy || found.unreadable !== null };
}
