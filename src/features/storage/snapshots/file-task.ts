import { z } from "zod";
import { type MountAccess, mountedCommand, mountFailure } from "../../../ceph/command/cephfs-mount.ts";
import { pythonModuleCommand } from "../../../ceph/command/python-module.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { jsonIn } from "../../../ids/json.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import { runProgram } from "../../../process/run-program.ts";
import type { WritableBytes } from "./restore-space.ts";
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

/** What `snapshot_tasks.py` can do. It documents each action. */
export type FileTask =
  | { readonly action: "snapshots" }
  | { readonly action: "create" | "remove"; readonly snapshot: string }
  | ({ readonly action: "browse" } & Item)
  | ({ readonly action: "inspect" } & Measured)
  | ({ readonly action: "measure"; readonly temporary: string } & Measured)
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
  replace: "layout",
};

const errorCode = z.enum([
  "USAGE",
  "NOT_FOUND",
  "NAME_TAKEN",
  "SNAPSHOT_LIMIT",
  "RESTORE_REFUSED",
  "RESTORE_FAILED",
  "PROGRAM_FAILED",
]);
const messageSchema = z.object({
  progress: z.object({ files: z.number(), bytes: z.number() }).optional(),
  error: z
    .object({ code: errorCode, message: z.string(), cause: z.literal("no-snapshot").nullish() })
    .optional(),
  result: z.unknown().optional(),
});
type Message = z.output<typeof messageSchema>;

/** The error that a task has reported. For a missing file, the hint shows how to find the right name. */
export function taskError(
  { code, message, cause }: NonNullable<Message["error"]>,
  target: Target,
  task: FileTask,
): MicrocephError {
  if (code !== "NOT_FOUND" || !("path" in task)) return new MicrocephError(code, message);
  const name = shellWord(targetText(target));
  const hint =
    cause === "no-snapshot"
      ? `Run \`microceph snapshot list ${name}\` to see the snapshots.`
      : `Run \`microceph snapshot files ${name} ${shellWord(task.snapshot)}\` to see what the snapshot contains.`;
  return new MicrocephError(code, message, { hint });
}

/** Runs a task on a private mount, and returns its result. Throws CEPHFS_MOUNT_FAILED, and the task's own errors. */
export async function runFileTask(
  node: SnapshotNode,
  { target, fs, root, live, naming }: FileSource,
  task: FileTask,
  { signal, deadlineMs = 120_000, onProgress }: FileTaskOptions,
): Promise<unknown> {
  const python = pythonModuleCommand(import.meta.dirname, "snapshot_tasks");
  const mount = { fs, root, directory: ".", access: accessFor[task.action] };
  const { program, args, env } = await mountedCommand(node, mount, python.argv, signal);
  let last: Message = {};
  await runProgram(program, args, {
    deadlineMs,
    signal,
    env: { ...python.env, ...env },
    input: JSON.stringify({ ...task, live, naming }),
    onLine: (line, stream) => {
      const message: Message = (stream === "stdout" && messageSchema.safeParse(jsonIn(line)).data) || {};
      if (message.progress !== undefined) onProgress?.(message.progress);
      else if (message.error !== undefined || message.result !== undefined) last = message;
    },
  }).catch((error: unknown) => {
    throw mountFailure(error);
  });
  if (last.error !== undefined) throw taskError(last.error, target, task);
  if (last.result !== undefined) return last.result;
  throw new MicrocephError("PROGRAM_FAILED", `the task "${task.action}" on ${fs} ended without a result`);
}
