import { readdir, readFile, realpath } from "node:fs/promises";
import { dirname, join } from "node:path";
import { relativesOf } from "#ceph/disks/device-owners.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";

/** A physical disk, as the kernel knows it. Reading this sends no command to the disk. */
export interface DiskIdentity {
  /** The kernel's name, such as `sdb`. */
  readonly name: string;
  readonly model: string;
  readonly serial: string;
  /** The sysfs file that switches the LED of the disk's slot; null if the slot has none. */
  readonly led: string | null;
}

/** The disks below a partition, an LVM volume or an encrypted device. `sys` is the directory of block devices. */
export async function disksBelow(
  device: BlockDevice,
  all: readonly BlockDevice[],
  sys: string,
): Promise<DiskIdentity[]> {
  const disks = [device, ...relativesOf(device, all).beneath].filter(
    ({ madeOf, partOf }) => madeOf.length === 0 && partOf === null,
  );
  const found = await Promise.all(
    disks.map(async ({ name, model }): Promise<DiskIdentity> => {
      const directory = join(sys, name, "device");
      return {
        name,
        model: model.replace(/^ATA /, ""),
        serial: await serialOf(directory),
        led: await ledOf(directory),
      };
    }),
  );
  // Each path of a multipath device leads to the same disk.
  return found.filter(
    ({ serial }, at) => serial === "" || found.findIndex((one) => one.serial === serial) === at,
  );
}

/** NVMe and MMC have an attribute. SCSI and SATA have a cached copy of the serial number page, with a 4-byte header. */
async function serialOf(directory: string): Promise<string> {
  const read = (name: string): Promise<string> => readFile(join(directory, name), "latin1").catch(() => "");
  return printable((await read("serial")) || (await read("vpd_pg80")).slice(4));
}

export function printable(text: string): string {
  return text
    .replace(/[^\x20-\x7e]/g, "")
    .trim()
    .slice(0, 64);
}

/** A SCSI enclosure links the disk to its slot. For NVMe, the PCI device or its port has an LED (NPEM, Linux 6.12). */
async function ledOf(directory: string): Promise<string | null> {
  const entries = (path: string): Promise<string[]> => readdir(path).catch(() => []);
  const slot = (await entries(directory)).find((name) => name.startsWith("enclosure_device:"));
  if (slot !== undefined) return realpath(join(directory, slot, "locate")).catch(() => null);
  const pciDevice = await realpath(join(directory, "device")).catch(() => null);
  for (const owner of pciDevice === null ? [] : [pciDevice, dirname(pciDevice)]) {
    const led = (await entries(join(owner, "leds"))).find((name) => name.endsWith(":enclosure:locate"));
    if (led !== undefined) return join(owner, "leds", led, "brightness");
  }
  return null;
}
