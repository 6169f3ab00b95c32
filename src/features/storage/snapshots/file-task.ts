import { z } from "zod";
import { type MountAccess, mountedCommand, mountFailure } from "#ceph/command/cephfs-mount.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";
import { type PythonTask, runPythonTask, type TaskRefusal } from "#python/task.ts";
import type { WritableBytes } from "./restoring/restore-space.ts";
import type { FileSource, SnapshotNode } from "./sources.ts";
import { type Target, targetText } from "./target.ts";

interface Item {
  readonly snapshot: string;
  /** Relative to the share or file system; empty for all of it. */
  readonly path: string;
}

interface Copy extends Item {
  readonly to: string;
  /** The name of the job's unfinished files. */
  readonly temporary: string;
}

/** What decides whether a restore fits. */
export interface Measured extends Item {
  readonly to: string | null;
  readonly inPlace: boolean;
  readonly deletes: boolean;
  readonly writable: WritableBytes;
}

/** Which changed files may be deleted to make room (see `snapshots/room.py`). */
export interface Room {
  /** The snapshots that are deleted too. */
  readonly expendable: readonly string[];
  readonly folders: readonly string[];
  /** Seconds since the epoch. A file that changes later is kept. */
  readonly until: number;
}

/** What `snapshots/tasks.py` can do. It documents each action. */
export type FileTask =
  | { readonly action: "snapshots" }
  | { readonly action: "create" | "remove"; readonly snapshot: string }
  | {
      readonly action: "undelete";
      /** Relative to the recycle bin. */
      readonly recycled: string;
      /** The number of characters that the bin has put before the name. */
      readonly prefixLength: number;
      readonly beside: { readonly file: string; readonly directory: string };
      readonly temporary: string;
    }
  | ({ readonly action: "browse" } & Item)
  | ({ readonly action: "inspect" } & Measured)
  | ({ readonly action: "measure"; readonly temporary: string; readonly room?: Room } & Measured)
  | ({ readonly action: "delete_changed"; readonly room: Room } & Item)
  | ({ readonly action: "stage" | "publish" | "discard" } & Copy)
  | ({
      readonly action: "replace";
      readonly safety: string;
      readonly deletes: boolean;
      readonly openList: string;
      readonly temporary: string;
    } & Item);

export interface CopyProgress {
  readonly files: number;
  readonly bytes: number;
}

export interface FileTaskOptions {
  readonly signal: AbortSignal;
  readonly deadlineMs?: number;
  readonly onProgress?: (progress: CopyProgress) => void;
}

const accessFor: Readonly<Record<FileTask["action"], MountAccess>> = {
  snapshots: "read",
  browse: "read",
  inspect: "read",
  measure: "read",
  create: "snapshot",
  remove: "snapshot",
  stage: "layout",
  publish: "layout",
  discard: "write",
  undelete: "write",
  delete_changed: "write",
  replace: "layout",
};

const copyProgress = z.object({ files: z.number(), bytes: z.number() });

/** The error that a task has reported. For a missing file, the hint shows how to find the right name. */
export function taskError(
  { code, message, cause }: TaskRefusal,
  target: Target,
  task: FileTask,
): MicrocephError {
  if (code !== "NOT_FOUND" || !("path" in task)) return new MicrocephError(code, message);
  const name = targetText(target);
  const hint =
    cause === "no-snapshot"
      ? toSee("the snapshots", "listSnapshots", { name })
      : toSee("what the snapshot contains", "open", { words: ["snapshot", "files", name, task.snapshot] });
  return new MicrocephError(code, message, { hint });
}

/** Runs a task on a private mount, and returns its result. Throws CEPHFS_MOUNT_FAILED, and the task's own errors. */
export async function runFileTask(
  node: SnapshotNode,
  { target, fs, root, live, naming, owner }: FileSource,
  task: FileTask & { readonly lost?: readonly string[] | undefined },
  { signal, deadlineMs = 120_000, onProgress }: FileTaskOptions,
): Promise<unknown> {
  const mount = { fs, root, directory: ".", access: accessFor[task.action] };
  const { args, env } = await mountedCommand(node, mount, [], signal);
  const python: PythonTask = {
    name: "snapshots.tasks:run",
    request: { ...task, live, naming, owner },
    launcher: args,
    onProgress: (progress) => {
      const counts = copyProgress.safeParse(progress).data;
      if (counts !== undefined) onProgress?.(counts);
    },
    refusalError: (refusal) => taskError(refusal, target, task),
  };
  return runPythonTask(python, { deadlineMs, signal, env }).catch((error: unknown) => {
    throw mountFailure(error);
  });
}
