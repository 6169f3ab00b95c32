import type { BackupDisk, BackupTarget } from "#features/protection/backup/contract.ts";
import { sftpAddressOf } from "#features/protection/backup/targets/sftp-address.ts";
import { size } from "./words.ts";

/** Whether the cluster mounts the target's disk itself. The path of such a disk means nothing to its owner. */
export function isOnBackupDisk({ url }: Pick<BackupTarget, "url">): boolean {
  return url.startsWith("/mnt/microceph/");
}

/** Where a target stores its backups. A disk's model and size are known only while the disk is connected. */
export function backupPlace(
  { kind, url, node, sftp }: Pick<BackupTarget, "kind" | "url" | "node" | "sftp">,
  connected: readonly Pick<BackupDisk, "url" | "type" | "model" | "size_bytes">[],
): string {
  if (sftp?.path) return `${sftp.path} on ${sftpAddressOf(url).host}`;
  if (!isOnBackupDisk({ url })) return kind === "directory" ? `${url} on ${node}` : url;
  const disk = connected.find((one) => one.url === url);
  if (disk === undefined) return `A backup disk of ${node}`;
  const title = `${disk.type === "usb" ? "USB disk" : "Disk"} ${disk.model}`.trim();
  return `${title} (${size(disk.size_bytes)}) on ${node}`;
}
