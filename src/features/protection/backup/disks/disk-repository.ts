import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { findDevice } from "#ceph/disks/device-guard.ts";
import { deviceAt } from "#ceph/disks/device-owners.ts";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { exists } from "#files/exists.ts";
import { ignoring } from "#files/if-present.ts";
import { say, toSee } from "#health/text.ts";
import { contentsOf } from "./disk-contents.ts";
import { mountPointOf, withDiskMounted } from "./disk-mounts.ts";

export const repositoryName = "microceph-backup";

async function isRepository(directory: string): Promise<boolean> {
  // A private or damaged directory on the disk, such as lost+found, must not hide the backups beside it.
  for (const name of ["config", "keys", "data"])
    if (!(await exists(join(directory, name)).catch(ignoring("EACCES", "EIO", "ELOOP")))) return false;
  return true;
}

/**
 * The directory for the backups on a mounted disk. On a disk that the owner has mounted by hand before, the repository can
 * have any name. Throws USAGE if there are several.
 */
export async function repositoryBelow(point: string): Promise<string> {
  const own = join(point, repositoryName);
  const entries = await readdir(point, { withFileTypes: true });
  const directories = entries.filter((one) => one.isDirectory()).map(({ name }) => join(point, name));
  if (directories.includes(own)) return own;
  const found: string[] = [];
  for (const directory of [point, ...directories]) if (await isRepository(directory)) found.push(directory);
  if (found.length <= 1) return found[0] ?? own;
  throw new MicrocephError(
    "USAGE",
    `the disk has several repositories; instead of the disk, specify one of these directories: ${found.join(", ")}`,
  );
}

/** Replaces the path of a block device with the URL of the repository on it. Throws NOT_FOUND, BACKUP_TARGET_UNREACHABLE. */
export async function repositoryUrlOf(text: string, node: string): Promise<string> {
  if (!text.startsWith("/") || (await deviceAt(text)) === null) return text;
  const devices = await listBlockDevices();
  const { fileSystem } = await contentsOf(await findDevice(text, devices), devices);
  if (fileSystem === null) {
    throw new MicrocephError("NOT_FOUND", `${text} on ${node} has no file system that can hold backups`, {
      hint: say`${toSee("the disks", "listDisks")}. If the disk is encrypted, mount it yourself, and specify the directory with the backups`,
    });
  }
  const url = mountPointOf(fileSystem.uuid);
  return withDiskMounted({ url, node, device: fileSystem.device }, () => repositoryBelow(url));
}
