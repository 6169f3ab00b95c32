// A share's subvolume can be a copy that cephfs-mirror writes from another site.
import { z } from "zod";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import { changeTimeoutMs, type Located, sharesDirectory, subvolumeDirectory } from "./subvolumes.ts";

function runTask(paths: AdminPaths, share: Located, action: string, signal: AbortSignal): Promise<unknown> {
  const task = {
    name: "shares.received_copy:work",
    request: { action, fs: share.fs, path: subvolumeDirectory(share) },
    failure: `could not check or pause the mirroring of the share ${share.name}`,
  };
  return runAsAdmin(paths, task, { deadlineMs: changeTimeoutMs, signal });
}

/** The site that mirrors the share's subvolume to this site; null if there is none. */
export async function sendingSite(
  paths: AdminPaths,
  share: Located,
  signal: AbortSignal,
): Promise<string | null> {
  return z
    .string()
    .nullable()
    .parse(await runTask(paths, share, "site", signal));
}

/** Keeps the other site from writing to the share's subvolume. Idempotent. */
export async function pauseReceiving(paths: AdminPaths, share: Located, signal: AbortSignal): Promise<void> {
  await runTask(paths, share, "pause", signal);
}

/** Whether this change in the copy of a directory shows that a share was created there, which rewrites `.meta`. */
export function isShareFailover(directory: string, changedFile: string | null | undefined): boolean {
  return directory.startsWith(`${sharesDirectory}/`) && changedFile === `${directory}/.meta`;
}
