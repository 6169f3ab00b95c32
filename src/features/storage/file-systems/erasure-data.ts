import { setRootPool } from "#ceph/command/cephfs-layout.ts";
import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { addDataPool } from "#control/monitors/file-systems.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { overview, say } from "#health/text.ts";
import { retryWhile } from "#process/wait-until.ts";

/** The tag of an erasure-coded pool that the file system's root directory has been pointed at. */
const attachedTag = "microceph_root_layout";
const mdsTimeoutMs = 120_000;
const retryPauseMs = 1_000;

export function erasurePoolOf(fileSystem: string): string {
  return `cephfs.${fileSystem}.erasure`;
}

/** Whether `fs create --erasure` was interrupted after it had created this file system. */
export function awaitsErasurePool(fileSystem: string, pools: readonly Pool[]): boolean {
  return pools.some(
    ({ name, tags }) => name === erasurePoolOf(fileSystem) && tags?.[attachedTag] === undefined,
  );
}

/**
 * Makes new files go to the erasure-coded pool. The first data pool stays replicated, because CephFS keeps a small
 * object for every file there. Idempotent. Throws MDS_NEEDED.
 */
export async function attachErasurePool(
  ceph: Pick<CephCommands, "run">,
  paths: Pick<CephPaths, "cephConf" | "adminKeyring">,
  fileSystem: string,
  call: CallOptions,
): Promise<void> {
  const pool = erasurePoolOf(fileSystem);
  await directNewFiles(ceph, paths, { fs: fileSystem, root: "/", pool }, call);
  await ceph.run(["osd", "pool", "application", "set", pool, "cephfs", attachedTag, "set"], call);
}

/** Adds an erasure-coded pool to a file system, for the new files below `root`. Idempotent. Throws MDS_NEEDED. */
export async function directNewFiles(
  ceph: Pick<CephCommands, "run">,
  paths: Pick<CephPaths, "cephConf" | "adminKeyring">,
  layout: Readonly<Record<"fs" | "root" | "pool", string>>,
  call: CallOptions,
): Promise<void> {
  await addDataPool(ceph, layout.fs, layout.pool, call);
  // The metadata server may still be starting, or may not know the pool yet.
  const isMountFailure = (error: unknown): boolean =>
    isMicrocephError(error, "PROGRAM_FAILED") || isMicrocephError(error, "DEADLINE_EXCEEDED");
  try {
    await retryWhile(isMountFailure, () => setRootPool(paths, layout, call), {
      deadlineMs: mdsTimeoutMs,
      intervalMs: retryPauseMs,
      signal: call.signal,
    });
  } catch (error) {
    if (!isMountFailure(error)) throw error;
    throw new MicrocephError(
      "MDS_NEEDED",
      `the file system ${layout.fs} exists, but new files are not erasure-coded yet, because the file system could not be mounted: ${messageOf(error)}`,
      {
        hint: say`check ${overview} for a {running metadata server|problem}, and then {run the same command|try} again`,
      },
    );
  }
}
