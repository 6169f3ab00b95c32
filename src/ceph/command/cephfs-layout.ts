import { type AdminPaths, runAsAdmin } from "./admin-task.ts";
import type { CallOptions } from "./commands.ts";

/**
 * Makes all new files of a file system go to this data pool. The file system needs an active metadata server.
 * Idempotent. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function setRootPool(
  paths: AdminPaths,
  fs: string,
  pool: string,
  call: CallOptions,
): Promise<void> {
  const failure = `could not set the data pool of the file system ${fs}`;
  const task = { name: "ceph.root_layout:set_root_pool", request: { fs, pool }, failure };
  await runAsAdmin(paths, task, call);
}
