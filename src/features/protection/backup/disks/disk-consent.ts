import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say, withCommand, worded } from "#health/text.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { BackupDisk, BackupDiskRequest } from "../contract.ts";

/** Whether the request formats the disk. Throws DISK_IN_USE, DATA_LOSS_UNCONFIRMED. */
export function needsFormatting(
  disk: BackupDisk,
  { wipe, disk_id: confirmedId }: Pick<BackupDiskRequest, "wipe" | "disk_id">,
): boolean {
  const { id, device, model, size_bytes: bytes, contents, mountable, erasable } = disk;
  if (contents === null) return true;
  if (!wipe && mountable) return false;
  const described = `${device} (${[model, formatBytes(bytes)].filter(Boolean).join(", ")}) ${contents}`;
  if (!erasable) {
    throw new MicrocephError("DISK_IN_USE", `${described}, so it cannot be erased`, {
      hint: say`to keep the disk's contents, {omit --wipe|do not erase it}. To erase the disk, first ${worded(say`${mayRun("open", { words: ["backup", "target", "remove", "NAME"] })}, with --disk if the target has other disks`, say`remove it from its backup target${withCommand("listBackups")}`)}`,
    });
  }
  if (wipe && confirmedId === id) return true;
  let reason = wipe
    ? "Erasing the disk destroys all its contents"
    : "The disk cannot hold backups unless it is erased";
  if (wipe && confirmedId !== undefined)
    reason = "It is not the disk whose erasure was confirmed, or its contents have changed since then";
  const keep = mountable ? "To keep the disk's contents, omit --wipe. " : "";
  throw new MicrocephError("DATA_LOSS_UNCONFIRMED", `${described}. ${reason}`, {
    hint: `Nothing was changed. ${keep}To erase the disk, run the command again with --wipe --disk-id ${id} --yes-i-really-mean-it.`,
    data: { disk_id: id },
  });
}
