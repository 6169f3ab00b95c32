import type { InventoryDisk } from "#api/contract/disks.ts";
import { findDevice } from "#ceph/disks/device-guard.ts";
import { type BlockDevice, listBlockDevices } from "#ceph/disks/inventory.ts";
import { backupLabel } from "#ceph/disks/signature.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mention, say, worded } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import { diskGuardOf } from "#node/runtime-of.ts";
import type { BackupDisk } from "../contract.ts";
import { disksIn } from "../targets/stored-targets.ts";
import { contentsOf, type DiskContents } from "./disk-contents.ts";
import { fileSystemIn, mountedDisks, unmountUnusedDisks } from "./disk-mounts.ts";

/** Whether the daemon has mounted the disk, or one of its partitions, as a backup disk. */
async function isMountedForBackups(disk: BlockDevice, devices: readonly BlockDevice[]): Promise<boolean> {
  const mounted = [...(await mountedDisks()).values()];
  return devices.some(
    ({ name, device }) => (name === disk.name || disk.partitions.includes(name)) && mounted.includes(device),
  );
}

export function backupDiskRow(
  { cluster }: Pick<Call, "cluster">,
  { path, device, model, sizeBytes, type, available, wipeable, reasons }: InventoryDisk,
  { id, signatures, fileSystem, otherPartitions }: DiskContents,
): BackupDisk {
  const target = fileSystem && disksIn(cluster).find(({ url }) => fileSystemIn(url) === fileSystem.uuid);
  const label = fileSystem?.label ? ` named "${fileSystem.label}"` : "";
  let contents = reasons.join(", and ");
  if (fileSystem !== null) contents = `has a file system${label} (${fileSystem.type})`;
  if (fileSystem?.label === backupLabel) contents = "was prepared for backups, and may hold backups";
  // An erasure destroys every partition, so the owner has to see what each one holds.
  if (otherPartitions.length > 0)
    contents = `${fileSystem === null ? "has" : `${contents}, and also has`} the partition${otherPartitions.length > 1 ? "s" : ""} ${otherPartitions.join(", ")}`;
  if (target) contents = `holds the backups of the target ${target.name}`;
  return {
    ...{ id, path, device, model, size_bytes: sizeBytes, type },
    contents: available && signatures.length === 0 ? null : contents,
    mountable: fileSystem !== null,
    erasable: (available || wipeable) && !target,
    ...(target && { url: target.url }),
  };
}

/** Reads the disk that the user has named. Throws NOT_FOUND, USAGE, DISK_IN_USE. */
export async function examineDisk(
  path: string,
  call: Pick<Call, "cluster" | "daemon">,
): Promise<{ readonly disk: BlockDevice; readonly row: BackupDisk; readonly contents: DiskContents }> {
  const { cluster, daemon } = call;
  await unmountUnusedDisks(cluster);
  const devices = await listBlockDevices();
  const disk = await findDevice(path, devices);
  const isOurs = await isMountedForBackups(disk, devices);
  // The guard only reads. It refuses the system disk, the disks of OSDs, and any other disk that is in use.
  if (!isOurs) await diskGuardOf(cluster).check(path, { wipe: true });
  const listed = (await daemon.disks.scan()).find(({ device }) => device === disk.path);
  if (listed === undefined || !(isOurs || listed.available || listed.wipeable)) {
    const reasons = listed?.reasons.join("; ") ?? "is not a whole disk";
    throw new MicrocephError("DISK_IN_USE", `${path} cannot be used: ${reasons}`, {
      hint: say`choose a disk that ${worded(mention("listDisks"), say`the list`)} shows, or mount the device yourself and specify a directory on it`,
    });
  }
  const contents = await contentsOf(disk, devices);
  return { disk, contents, row: backupDiskRow(call, listed, contents) };
}

/** The disks of this member that `disk add` could use or wipe, and those that are already mounted for backups. */
export async function listBackupDisks(call: Pick<Call, "cluster" | "daemon">): Promise<BackupDisk[]> {
  const inventory = await call.daemon.disks.scan();
  const devices = await listBlockDevices();
  const rows: BackupDisk[] = [];
  for (const listed of inventory) {
    const disk = devices.find(({ path }) => path === listed.device);
    if (disk === undefined) continue;
    if (!listed.available && !listed.wipeable && !(await isMountedForBackups(disk, devices))) continue;
    // The disk may have been unplugged since the scan.
    const contents = await contentsOf(disk, devices).catch(() => null);
    if (contents !== null) rows.push(backupDiskRow(call, listed, contents));
  }
  return rows;
}
