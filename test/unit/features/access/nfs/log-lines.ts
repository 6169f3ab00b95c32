import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { FakeNode } from "../../../ceph/daemons/fake-node.ts";

export const started = "main :MAIN :EVENT :ganesha.nfsd Starting: Ganesha Version 9.14";
export const serving = "nfs_start :NFS STARTUP :EVENT :             NFS SERVER INITIALIZED";
export const reloaded =
  "sigmgr_thread :MAIN :EVENT :SIGHUP_HANDLER: Received SIGHUP.... initiating export list reload";
export const exited = [
  "config_errs_to_log :CONFIG :CRIT :Config File (/ganesha.conf:30): Errors processing block (EXPORT)",
  "main :NFS STARTUP :FATAL :Fatal errors.  Server exiting...",
].join("\n");

export function failed(pseudo: string, error = "Connection timed out"): string {
  return [
    `create_export :FSAL :CRIT :Unable to mount Ceph cluster for /a : ${error}`,
    `fsal_cfg_commit :CONFIG :CRIT :Could not create export for (${pseudo}) to (/a)`,
  ].join("\n");
}

export const deleted = (pseudo: string): string => failed(pseudo, "No such file or directory");

export function deletedIn15(pseudo: string): string {
  return [
    "create_export :FSAL :CRIT :Ceph mount for /a failed for /a with (2) No such file or directory",
    `fsal_cfg_commit :CONFIG :CRIT :Could not create export for (${pseudo}) to (/a), Error: No such file or directory`,
  ].join("\n");
}

/** Replaces the log of the gateway of n1. */
export async function writeLog({ deps }: FakeNode, lines: readonly string[]): Promise<void> {
  const directory = join(deps.paths.supervisors, "nfs.n1");
  await mkdir(directory, { recursive: true });
  await writeFile(join(directory, "log"), `${lines.join("\n")}\n`);
}
