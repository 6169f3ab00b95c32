// These tasks run in another process, because Node.js cannot punch holes, and because a disk can hang.
import type { runProgram } from "#process/run-program.ts";
import { runPythonTask } from "#python/task.ts";
import type { WritableDevice } from "../writable-device.ts";
import { markText } from "./mark.ts";
import type { Zeroing } from "./zeroings.ts";

export interface TaskTools {
  readonly run: typeof runProgram;
  readonly signal: AbortSignal;
}

async function runTask(
  name: "device" | "file",
  request: object,
  { run, signal }: TaskTools,
  onProgress: (progress: unknown) => void = () => undefined,
): Promise<void> {
  const task = { name: `host.zeroing:${name}`, request, onProgress };
  await runPythonTask(task, { deadlineMs: Number.POSITIVE_INFINITY, signal }, run);
}

/**
 * Zeroes the rest of a marked device, except for its mark. If nothing else is left, it zeroes the mark. The task checks
 * the mark while it holds the device, so a wrong path is harmless. Throws DISK_CHANGED, DISK_FAULTY, DISK_IN_USE.
 */
export function zeroMarked(
  path: string,
  { id, device, doneBytes }: Zeroing,
  tools: TaskTools,
  onProgress: (doneBytes: number) => void,
): Promise<void> {
  const request = { path, bytes: device?.bytes, doneBytes, begins: markText(id), isMarked: true };
  return runTask("device", request, tools, (done) => onProgress(Number(done)));
}

/** Zeroes a device of an OSD, except for its label. Throws DISK_CHANGED, DISK_FAULTY, DISK_IN_USE. */
export function zeroBehindLabel(
  { path, bytes }: WritableDevice,
  uuid: string,
  tools: TaskTools,
): Promise<void> {
  const begins = `bluestore block device\n${uuid}\n`;
  return runTask("device", { path, bytes, doneBytes: 0, begins, isMarked: false }, tools);
}

/** Throws DISK_CHANGED, DISK_FAULTY. */
export function zeroFile(path: string, tools: TaskTools): Promise<void> {
  return runTask("file", { path }, tools);
}
