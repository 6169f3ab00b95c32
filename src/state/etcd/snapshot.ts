import { randomUUID } from "node:crypto";
import { type FileHandle, mkdir, open, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { syncDirectory } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import type { Handle } from "#ids/ids.ts";
import { type RunOptions, runProgram } from "#process/run-program.ts";
import { clientSocketName, dataDirectoryName, peerUrlOf } from "./etcd-arguments.ts";
import { EtcdDirectory } from "./etcd-directory.ts";

const snapshotMs = 120_000;
const api = { ETCDCTL_API: "3" };

/**
 * Saves the whole database of the etcd in this directory with `etcdctl snapshot save`, which includes a checksum.
 * @returns a file without a name, whose space is released when the caller closes it
 */
export async function saveSnapshot(dir: string, signal?: AbortSignal): Promise<FileHandle> {
  const file = join(dir, `snapshot-${randomUUID().slice(0, 8)}`);
  try {
    await runProgram("etcdctl", ["--endpoints", `unix://${clientSocketName}`, "snapshot", "save", file], {
      ...{ deadlineMs: snapshotMs, cwd: dir, env: api },
      ...(signal ? { signal } : {}),
    });
    return await open(file);
  } finally {
    await rm(file, { force: true });
    await rm(`${file}.part`, { force: true });
  }
}

/** The staging directory for restored data, until `placeRestored` moves it into place. */
export const restoredDirectory = (dir: string): string => `${dir}.restored`;

interface RestoredMember {
  readonly name: Handle;
  readonly token: string;
  readonly snapshot: Buffer | AsyncIterable<Buffer>;
}

/**
 * Restores a snapshot as a single-member etcd in the staging directory. `placeRestored` then moves it into place. Keys
 * keep their revisions. Throws PROGRAM_FAILED if the snapshot's checksum does not match.
 */
export async function restoreSnapshot(dir: string, member: RestoredMember): Promise<void> {
  const work = restoredDirectory(dir);
  await rm(work, { recursive: true, force: true });
  await mkdir(work, { recursive: true, mode: 0o700 });
  try {
    await restoreInto(work, member);
  } catch (error) {
    // The snapshot holds the cluster's keys in plain text, and this node is not a member.
    await rm(work, { recursive: true, force: true });
    throw error;
  }
}

async function restoreInto(work: string, { name, token, snapshot }: RestoredMember): Promise<void> {
  const file = join(work, "snapshot");
  await writeFile(file, snapshot, { mode: 0o600 });
  const args = [
    ...["snapshot", "restore", file, "--data-dir", join(work, dataDirectoryName), "--name", name],
    ...["--initial-cluster", `${name}=${peerUrlOf(name)}`, "--initial-advertise-peer-urls", peerUrlOf(name)],
    ...["--initial-cluster-token", token],
  ];
  const options: RunOptions = { deadlineMs: snapshotMs, cwd: work, env: api };
  try {
    // In etcd 3.6, only etcdutl can restore. Before 3.5, only etcdctl existed.
    await runProgram("etcdutl", args, options);
  } catch (error) {
    if (!isMicrocephError(error, "MISSING_PROGRAM")) throw error;
    await runProgram("etcdctl", args, options);
  }
  await rm(file, { force: true });
  // Mark that the directory has held data, so that missing data later counts as a loss and not as a first start.
  await new EtcdDirectory(work).recordStarted("");
  // The restore tool does not guarantee that its files are synced to disk.
  await runProgram("sync", ["--file-system", work], { deadlineMs: snapshotMs });
}

/** Replaces the directory with the restored data. Idempotent: it does nothing if there is no restored data. */
export async function placeRestored(dir: string): Promise<void> {
  const work = restoredDirectory(dir);
  if (!(await exists(work))) return;
  await rm(dir, { recursive: true, force: true });
  await rename(work, dir);
  await syncDirectory(dirname(dir));
}
