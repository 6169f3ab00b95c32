import { readdir, realpath, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { exists } from "#files/exists.ts";
import { deviceNumber } from "./inventory.ts";

/**
 * The names of the whole disks beneath a mount, through partitions, LVM, LUKS and RAID. The list is empty if the mount
 * has no block device. No disk is touched.
 */
export async function disksBeneath(
  mount: { readonly device: string; readonly source: string },
  byNumber = "/sys/dev/block",
): Promise<string[]> {
  // btrfs reports a device number of its own, so its source has to be looked up.
  const source = mount.source.startsWith("/dev/") ? await stat(mount.source).catch(() => null) : null;
  return wholeDisks(join(byNumber, source?.isBlockDevice() ? deviceNumber(source.rdev) : mount.device));
}

async function wholeDisks(link: string): Promise<string[]> {
  const directory = await realpath(link).catch(() => null);
  if (directory === null) return [];
  if (await exists(join(directory, "partition"))) return wholeDisks(dirname(directory));
  const lower = await readdir(join(directory, "slaves")).catch(() => []);
  if (lower.length === 0) return [basename(directory)];
  return (await Promise.all(lower.map((name) => wholeDisks(join(directory, "slaves", name))))).flat();
}
