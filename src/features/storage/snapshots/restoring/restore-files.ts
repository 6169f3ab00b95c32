import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { z } from "zod";
import type { OpenFile } from "#api/contract/services.ts";
import { writeIfChanged } from "#ceph/config/write-conf.ts";
import { formatBytes } from "#ids/byte-size.ts";
import { counted } from "#ids/counted.ts";
import { type FileTask, type Room, runFileTask } from "../file-task.ts";
import type { FileSource } from "../sources.ts";
import { type MeasuredSpace, measuredSpace, type WritableBytes } from "./restore-space.ts";
import { copyTimeoutMs, type Outcome, type RestoreWork } from "./restore-work.ts";

interface Files {
  readonly snapshot: string;
  readonly path: string;
  readonly bytes: number | null;
  readonly deletes?: boolean | undefined;
}

const openFilesPollMs = 1_000;

const copied = z.object({
  files: z.number(),
  replaced: z.number().optional(),
  deleted: z.number(),
  skipped: z.array(z.string()),
  skippedCount: z.number(),
  damaged: z.array(z.string()),
});

async function copy(
  source: FileSource,
  task: FileTask,
  total: number | null,
  work: RestoreWork,
): Promise<Outcome> {
  const result = await runFileTask(
    work.node,
    source,
    { ...task, lost: work.lost },
    {
      signal: work.signal,
      deadlineMs: copyTimeoutMs,
      onProgress: ({ files, bytes }) =>
        work.report(
          5 + Math.floor(90 * Math.min(1, total ? bytes / total : 0)),
          files + bytes === 0 && task.action === "replace" && task.deletes
            ? "deleting the files that the snapshot lacks"
            : `${task.action === "replace" ? "checked" : "restored"} ${counted(files, "file")} (${formatBytes(bytes)})`,
        ),
    },
  );
  work.requireNoNewLoss?.();
  const { skippedCount, damaged, ...counts } = copied.parse(result);
  return { ...counts, skipped_count: skippedCount, ...(damaged.length > 0 && { damaged }) };
}

/** Measures a restore to the path `to`, or in place if that is null. */
export async function measureFiles(
  source: FileSource,
  { snapshot, path, deletes = false }: Files,
  to: string | null,
  writable: WritableBytes,
  { node, id, signal }: RestoreWork,
  room?: Room,
): Promise<MeasuredSpace> {
  const task = {
    snapshot,
    path,
    to,
    inPlace: to === null,
    deletes,
    writable,
    temporary: id,
    ...(room && { room }),
  };
  const options = { signal, deadlineMs: copyTimeoutMs };
  return measuredSpace.parse(await runFileTask(node, source, { action: "measure", ...task }, options));
}

/** Copies files to a new path, which appears only when the copy is complete. The checkpoint lies before the rename. */
export async function restoreFilesTo(
  source: FileSource,
  { snapshot, path, bytes }: Files,
  to: string,
  work: RestoreWork,
): Promise<Outcome> {
  const task = { snapshot, path, to, temporary: work.id };
  const outcome: Outcome = work.checkpoint.isPassed
    ? {
        files: null,
        deleted: 0,
        skipped: [],
        skipped_count: 0,
        ...(work.damaged && { damaged: work.damaged }),
      }
    : await copy(source, { action: "stage", ...task }, bytes, work);
  work.checkpoint.pass(outcome.damaged);
  await runFileTask(work.node, source, { action: "publish", ...task }, { signal: work.signal });
  return outcome;
}

/** Removes what a failed `restoreFilesTo` has copied. */
export async function discardFiles(
  source: FileSource,
  { snapshot, path }: Files,
  to: string,
  work: RestoreWork,
): Promise<void> {
  const task = { action: "discard", snapshot, path, to, temporary: work.id } as const;
  await runFileTask(work.node, source, task, { signal: work.signal, deadlineMs: copyTimeoutMs });
}

/**
 * Replaces the current files one by one. The snapshot `safety` must have been taken. The copy leaves out the files that
 * `openFiles` has last reported, which it reads from a list in the run directory.
 */
export async function restoreFilesInPlace(
  source: FileSource,
  { snapshot, path, bytes, deletes = false }: Files,
  safety: string,
  openFiles: () => Promise<OpenFile[]>,
  work: RestoreWork,
): Promise<Outcome> {
  const openList = join(work.node.deps.paths.run, `restore-${work.id}.json`);
  const updateList = async (): Promise<boolean> =>
    writeIfChanged(openList, JSON.stringify(await openFiles()), 0o600);
  await updateList();
  const done = new AbortController();
  const updates = (async (): Promise<void> => {
    while (await delay(openFilesPollMs, true, { signal: done.signal }).catch(() => false)) {
      // While the gateway's member does not answer, the last list still applies.
      await updateList().catch(() => undefined);
    }
  })();
  try {
    return await copy(
      source,
      { action: "replace", snapshot, path, safety, deletes, openList, temporary: work.id },
      bytes,
      work,
    );
  } finally {
    done.abort();
    await updates;
    await rm(openList, { force: true });
  }
}
