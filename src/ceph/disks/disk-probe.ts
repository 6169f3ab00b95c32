import { MicrocephError } from "#errors/microceph-error.ts";
import type { runProgram } from "#process/run-program.ts";
import { runPythonTask, type TaskRefusal } from "#python/task.ts";
import type { WritableDevice } from "./writable-device.ts";

const probeTimeoutMs = 120_000;

/**
 * Reads one block of a device in another process, so that a hung disk cannot keep this process from exiting. Calls
 * `onReading` when the read begins. While the disk hangs, the promise can stay pending beyond any timeout. Throws the
 * errors of `runProgram`.
 */
export async function probeDisk(run: typeof runProgram, path: string, onReading: () => void): Promise<void> {
  const task = { name: "host.disk_probe:probe", request: { path }, onProgress: onReading };
  await runPythonTask(task, { deadlineMs: probeTimeoutMs }, run);
}

/** Proves that a device stores what is written to it, and leaves its contents as they were. Throws DISK_FAULTY. */
export async function proveDisk(run: typeof runProgram, { path, bytes }: WritableDevice): Promise<void> {
  const refusalError = ({ code, message }: TaskRefusal): Error =>
    new MicrocephError(code, `${path} was not used, because ${message}`, { data: { path } });
  const task = { name: "host.disk_probe:prove", request: { path, bytes }, refusalError };
  await runPythonTask(task, { deadlineMs: probeTimeoutMs }, run);
}
