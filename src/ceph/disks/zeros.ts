import { constants } from "node:fs";
import { openClaimed } from "./inventory.ts";
import type { WritableDevice } from "./writable-device.ts";

/** A part of a device, in bytes. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
  /** The text with which the range begins instead of zeros. */
  readonly begins?: string;
}

const mib = 1024 ** 2;

/** The range in which partition tables, file systems, BlueStore and LUKS store their signatures. */
export const startOfDevice: Extent = { offset: 0, length: 2 * mib };

/** The range that holds backup partition tables and RAID superblocks. */
export const endOfDevice = (bytes: number): Extent => ({ offset: bytes - 2 * mib, length: 2 * mib });

/**
 * Overwrites ranges of a device with zeros, in the given order, clipped to the device's size. Throws EBUSY if
 * the device is in use.
 */
export async function writeZeros({ path, bytes }: WritableDevice, extents: readonly Extent[]): Promise<void> {
  await using device = await openClaimed(path, constants.O_WRONLY);
  for (const { offset, length, begins = "" } of extents) {
    const size = Math.min(length, bytes - offset);
    if (offset < 0 || size <= 0) continue;
    const zeros = Buffer.alloc(size);
    zeros.write(begins);
    await device.write(zeros, 0, size, offset);
  }
  await device.sync();
}
