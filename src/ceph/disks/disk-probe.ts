import type { runProgram } from "../../process/run-program.ts";
import { runPythonTask } from "../../python/task.ts";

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
