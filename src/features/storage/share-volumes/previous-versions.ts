import { dirname, join } from "node:path";
import { type AdminPaths, runAsAdmin } from "../../../ceph/command/admin-task.ts";
import type { Share } from "./share-schema.ts";

// Samba's module `shadow_copy2` serves Previous Versions. It reads the time of a snapshot from the snapshot's name, so
// each share has a directory in which a symbolic link with such a name points to each snapshot.

const timeoutMs = 30_000;

/** The directory of links. It lies beside the directory that clients see, and is deleted with the share's files. */
export function versionsDirectory({ path }: Pick<Share, "path">): string {
  return join(dirname(path), "versions");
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
      request: { fs, directories },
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
