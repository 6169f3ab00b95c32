import { dirname, join } from "node:path";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { Share } from "./share-schema.ts";

// Samba's module `shadow_copy2` serves Previous Versions. It reads the time of a snapshot from the snapshot's name, so
// each share has a directory in which a symbolic link with such a name points to each snapshot.

const timeoutMs = 30_000;

/** The name of a snapshot that a backup removes once it has read it, with the ID of the backup target. Python uses it too. */
export const backupSnapshotName = /^backup-([0-9a-f]{12})-[0-9a-f]{6}$/;

/** The directory of links. It lies beside the directory that clients see, and is deleted with the share's files. */
export function versionsDirectory({ path }: Pick<Share, "path">): string {
  return join(dirname(path), "versions");
}

/**
 * Changes with these shares and with the snapshots of their file systems; null if unknown. Unlike an update, it opens
 * no CephFS session, which the metadata server would record on the disks.
 */
export async function snapshotsFingerprint(
  ceph: Pick<CephCommands, "run">,
  shares: readonly Pick<Share, "fs" | "path">[],
  signal: AbortSignal,
): Promise<string | null> {
  const lists = [...new Set(shares.map(({ fs }) => fs))].map((fs) =>
    // Any error: the caller then updates the links, and reports its own failure.
    ceph.run(["tell", `mds.${fs}:0`, "dump", "snaps"], { deadlineMs: timeoutMs, signal }).catch(() => null),
  );
  const snapshots = await Promise.all(lists);
  return snapshots.includes(null) ? null : JSON.stringify([shares.map(versionsDirectory), snapshots]);
}

/**
 * Makes Previous Versions show the present snapshots of these shares, except the temporary snapshots of backups. Throws
 * PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function updatePreviousVersions(
  paths: AdminPaths,
  shares: readonly Pick<Share, "fs" | "path" | "smb">[],
  signal: AbortSignal,
): Promise<void> {
  const update = (fs: string, directories: readonly string[]): Promise<unknown> => {
    const failure = `could not list the snapshots of the shares in ${fs}`;
    const task = {
      name: "shares.previous_versions:update_directories",
      request: { fs, directories, hidden: backupSnapshotName.source },
      failure,
    };
    return runAsAdmin(paths, task, { deadlineMs: timeoutMs, signal });
  };
  const byFileSystem = [
    ...Map.groupBy(
      shares.filter(({ smb }) => smb),
      ({ fs }) => fs,
    ),
  ];
  await Promise.all(byFileSystem.map(([fs, some]) => update(fs, some.map(versionsDirectory))));
}
