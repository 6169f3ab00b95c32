import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { isInstalled } from "#process/is-installed.ts";
import { isSnap, requireSnapMounts } from "#process/snap.ts";
import { taskLauncher } from "#python/task.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import { kernelNeedsOlderKey } from "../config/kernel-keyring.ts";
import { cephKeyKind } from "../config/keyring.ts";
import type { CephCommands } from "./commands.ts";

/** A directory of a CephFS file system. */
export interface CephFsDirectory {
  readonly fs: string;
  /** The absolute path that is mounted. */
  readonly root: string;
  /** The directory, relative to `root`. It may lie in a snapshot. A symbolic link in it fails the mount. */
  readonly directory: string;
}

/**
 * The Ceph capabilities for each kind of access to a file system. Each kind of access has its own Ceph user. Only the
 * user for `snapshot` can create and remove snapshots. The MDS flag `f` lets that user do so even in a full cluster.
 * The MDS flag `p` allows a user to set file layouts.
 */
const capabilities = {
  read: { mon: "allow r", mds: "allow r", osd: "allow r tag cephfs data=*" },
  write: { mon: "allow r", mds: "allow rw", osd: "allow rw tag cephfs data=*" },
  layout: { mon: "allow r", mds: "allow rwp", osd: "allow rw tag cephfs data=*" },
  snapshot: { mon: "allow r", mds: "allow rwfs", osd: "allow r tag cephfs data=*" },
} as const;
export type MountAccess = keyof typeof capabilities;

/**
 * The Ceph user for each kind of access. Changing a user's capabilities requires a new user name, because Ceph refuses
 * `auth get-or-create` if the user exists with other capabilities.
 */
export const mountUsers: Readonly<Record<MountAccess, string>> = {
  read: "microceph-files-read",
  write: "microceph-files-write",
  layout: "microceph-files-layout",
  snapshot: "microceph-files-snapshot2",
};

/**
 * Whether an entity is one of the Ceph users for these mounts, including the users that earlier versions created. No
 * member stores their keys: each mount asks the monitors for its key.
 */
export const isMountKey = (entity: string): boolean => entity.startsWith("client.microceph-files-");

export interface MountKey {
  /** The entity without `client.`. */
  readonly user: string;
  readonly key: string;
}

export interface MountingNode {
  readonly commands: Pick<CephCommands, "authGetOrCreate"> | null;
  readonly deps: {
    readonly paths: Pick<CephPaths, "cephConf" | "run">;
    /** Returns a key for every kind of access that has the older type, which Linux before 7.0 needs. */
    readonly kernelMountKey?: (signal: AbortSignal) => Promise<MountKey>;
  };
}

export interface MountedCommand {
  readonly program: "setpriv";
  readonly args: readonly string[];
  /** The command's environment, which contains a Ceph key. */
  readonly env: Readonly<Record<string, string>>;
}

export interface MountRequest extends CephFsDirectory {
  readonly access: MountAccess;
  /** Replaces ceph-fuse with backup/snapshot_mount.py. The directory must lie in a snapshot. */
  readonly forBackup?: boolean;
}

/** Debian has ceph-fuse only for amd64. */
export const mountsWithKernel = (): boolean => !isInstalled("ceph-fuse");

const mountFailed = 125;

function mountBase({ run }: Pick<CephPaths, "run">): string {
  return join(run, "cephfs");
}

/** The path at which every mounted command sees its directory. Other processes see nothing there. */
export function mountPoint(paths: Pick<CephPaths, "run">): string {
  return join(mountBase(paths), "files");
}

/**
 * Wraps a command so that it runs in a directory of CephFS. The mount uses ceph-fuse, or the kernel's client where
 * ceph-fuse is not installed.
 *
 * The mount is private to the command, and is removed when the command ends or this process dies. The standard streams,
 * the exit code and SIGTERM are passed through. Throws NOT_INITIALIZED, MISSING_PROGRAM, and the errors of Ceph's commands.
 */
export async function mountedCommand(
  { commands, deps: { paths, kernelMountKey } }: MountingNode,
  { fs, root, directory, access, forBackup }: MountRequest,
  argv: readonly string[],
  signal: AbortSignal,
): Promise<MountedCommand> {
  if (commands === null)
    throw new MicrocephError("NOT_INITIALIZED", "this node has not received Ceph's configuration yet");
  await requireSnapMounts();
  const own = await commands.authGetOrCreate(`client.${mountUsers[access]}`, capabilities[access], {
    signal,
  });
  const usesKernel = mountsWithKernel();
  const needsOlderKey = usesKernel && kernelNeedsOlderKey() && cephKeyKind(own) === "aes256k";
  const older = needsOlderKey ? await kernelMountKey?.(signal) : undefined;
  const { user, key } = older ?? { user: mountUsers[access], key: own };
  await mkdir(mountBase(paths), { recursive: true, mode: 0o700 });
  const script = join(import.meta.dirname, "cephfs-mount.sh");
  // The snap may not use private propagation. Slave propagation also hides new mounts from other processes.
  const namespace = [
    "--pdeathsig",
    "TERM",
    "unshare",
    "--mount",
    "--propagation",
    isSnap() ? "slave" : "private",
  ];
  const client = { conf: paths.cephConf, user, base: mountBase(paths), fs, root, directory };
  return {
    program: "setpriv",
    args: [...namespace, "sh", script, mountBase(paths), paths.cephConf, user, fs, root, directory, ...argv],
    env: {
      MICROCEPH_MOUNT_KEY: key,
      ...(usesKernel && { MICROCEPH_KERNEL_MOUNT: access === "read" ? "ro" : "rw" }),
      ...(forBackup && { MICROCEPH_SNAPSHOT_READER: taskLauncher }),
      // See ceph/libcephfs.py.
      MICROCEPH_CEPHFS_CLIENT: JSON.stringify(client),
      // By default, ceph-fuse empties the kernel's cache by remounting, which the snap may not do.
      ...(isSnap() && { CEPH_ARGS: "--client_try_dentry_invalidate=true" }),
    },
  };
}

/**
 * Turns the error of a command from `mountedCommand` into CEPHFS_MOUNT_FAILED if mounting failed, or into
 * CEPHFS_SESSION_LOST if changes may be lost. Returns any other error unchanged.
 */
export function mountFailure(error: unknown): unknown {
  if (!isMicrocephError(error, "PROGRAM_FAILED")) return error;
  const { exitCode, stderr } = error.data;
  const pattern = exitCode === mountFailed ? /^cephfs-mount: ([^\n]*)/m : /^(unshare: .*)$/m;
  const reason = pattern.exec(String(stderr))?.[1];
  if (reason === undefined) return error;
  if (reason.startsWith("Ceph did not confirm"))
    return new MicrocephError("CEPHFS_SESSION_LOST", reason, { cause: error });
  return new MicrocephError("CEPHFS_MOUNT_FAILED", `could not mount the file system: ${reason}`, {
    cause: error,
  });
}
