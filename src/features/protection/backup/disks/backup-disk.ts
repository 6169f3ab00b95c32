import { readFile, realpath } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { mountOf } from "#ceph/disks/mounts.ts";
import { disksBeneath } from "#ceph/disks/physical-disks.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { isSnap } from "#process/snap.ts";

/** Directories on the system's own disks. In the snap, the root is the base snap, and the host's root lies below it. */
function systemPaths(stateDirectory: string): string[] {
  return ["/", stateDirectory, ...(isSnap() ? ["/var/lib/snapd/hostfs"] : [])];
}

/** Why a backup in this directory would not be a backup; null if the directory is on a disk of its own. */
export function unfitReason(mountinfo: string, directory: string, stateDirectory: string): string | null {
  const mount = mountOf(mountinfo, directory);
  if (mount === undefined || mount.type === "autofs") return "is not on a mounted disk";
  if (["tmpfs", "ramfs", "devtmpfs"].includes(mount.type))
    return "is in memory (tmpfs), not on a mounted disk";
  if (["ceph", "fuse.ceph-fuse"].includes(mount.type) || mount.source.startsWith("/dev/rbd"))
    return "is stored in Ceph itself, not on a separate disk";
  const isOnSystemDisk = systemPaths(stateDirectory).some((path) => {
    const system = mountOf(mountinfo, path);
    // The subvolumes of btrfs share their source, and the data sets of ZFS share their pool.
    if (mount.source.startsWith("/dev/") && system?.source === mount.source) return true;
    if (mount.type === "zfs" && system?.source.split("/")[0] === mount.source.split("/")[0]) return true;
    return system?.device === mount.device;
  });
  return isOnSystemDisk ? "is on the system disk, because no separate disk is mounted there" : null;
}

/** Like `unfitReason`, for another partition or logical volume of the system disk, which fails together with it. */
export async function sharedDiskReason(
  mountinfo: string,
  directory: string,
  stateDirectory: string,
  byNumber?: string,
): Promise<string | null> {
  const [own = [], ...system] = await Promise.all(
    [directory, ...systemPaths(stateDirectory)].map((path) => {
      const mount = mountOf(mountinfo, path);
      return mount === undefined ? [] : disksBeneath(mount, byNumber);
    }),
  );
  const shared = own.find((disk) => system.flat().includes(disk));
  return shared === undefined
    ? null
    : `is on the system disk /dev/${shared}, and would be lost with that disk`;
}

export interface FileServer {
  readonly protocol: "NFS" | "SMB";
  /** The address that the kernel connected to, or the name in the mount's source if the kernel lists no address. */
  readonly host: string;
}

/** The server of the network share that holds a directory; null if the directory is not on a share. */
export function fileServerOf(mountinfo: string, directory: string): FileServer | null {
  const mount = mountOf(mountinfo, directory);
  if (mount === undefined || !["nfs", "nfs4", "cifs", "smb3"].includes(mount.type)) return null;
  const named = /^\/\/([^/]+)|^\[([^\]]+)\]:|^([^:]+):/.exec(mount.source)?.slice(1).join("");
  const host = /(?:^|,)addr=([^,%]+)/.exec(mount.options)?.[1] ?? named ?? "";
  return { protocol: mount.type.startsWith("nfs") ? "NFS" : "SMB", host };
}

/** Like `fileServerOf`, with this host's mounts. Throws BACKUP_TARGET_UNREACHABLE. */
export async function mountedFileServer(directory: string): Promise<FileServer | null> {
  const path = await resolved(directory);
  return fileServerOf(await readFile("/proc/self/mountinfo", "utf8"), path);
}

/** Resolves the links of a path whose last parts may not exist yet. */
async function resolved(path: string): Promise<string> {
  try {
    return await realpath(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT")
      return join(await resolved(dirname(path)), basename(path));
    throw new MicrocephError("BACKUP_TARGET_UNREACHABLE", `cannot open ${path}: ${messageOf(error)}`);
  }
}

/**
 * Checks that a directory is on a mounted disk, and returns a function that repeats the check without touching the disk.
 * Both throw BACKUP_TARGET_UNREACHABLE.
 */
export async function requireBackupDisk(
  directory: string,
  node: { readonly name: string; readonly stateDirectory: string },
): Promise<() => Promise<void>> {
  const [path, state] = [await resolved(directory), await resolved(node.stateDirectory)];
  let accepted = "";
  const check = async (): Promise<void> => {
    const mountinfo = await readFile("/proc/self/mountinfo", "utf8");
    if (mountinfo === accepted) return;
    const isSwapped = accepted !== "" && mountOf(accepted, path)?.source !== mountOf(mountinfo, path)?.source;
    const reason =
      unfitReason(mountinfo, path, state) ??
      (isSwapped
        ? "is on another disk than when the operation began"
        : await sharedDiskReason(mountinfo, path, state));
    if (reason === null) {
      accepted = mountinfo;
      return;
    }
    throw new MicrocephError("BACKUP_TARGET_UNREACHABLE", `${directory} on ${node.name} ${reason}`, {
      hint: `Mount a separate disk on ${node.name}, and use a directory on that disk.`,
    });
  };
  await check();
  return check;
}
