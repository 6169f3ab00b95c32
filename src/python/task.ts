import { addAbortListener } from "node:events";
import { join } from "node:path";
import { z } from "zod";
import { type ErrorCode, isErrorCode } from "#errors/codes.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { jsonIn } from "#ids/json.ts";
import { type RunOptions, runProgram } from "#process/run-program.ts";

/** The directory that contains the package `microceph_tasks`. */
export const pythonDirectory: string = import.meta.dirname;
export const taskLauncher: string = join(pythonDirectory, "run-task.sh");

/** A failure that the task has expected. `cause` distinguishes failures with one code. */
export interface TaskRefusal {
  readonly code: ErrorCode;
  readonly message: string;
  readonly cause?: string | null | undefined;
}

export interface PythonTask {
  /** `MODULE:FUNCTION` within the package. */
  readonly name: string;
  readonly request: object;
  /** The start of the error message after an unexpected exception. */
  readonly failure?: string;
  /** The arguments of `setpriv` that precede the task's command. By default, the task is killed if this process dies. */
  readonly launcher?: readonly string[];
  /** Must not throw. */
  readonly onProgress?: (progress: unknown) => void;
  readonly refusalError?: (refusal: TaskRefusal) => Error;
}

const taskMessage = z.object({
  progress: z.unknown().optional(),
  answer: z.unknown().optional(),
  result: z.unknown().optional(),
  error: z
    .object({ message: z.string(), code: z.string().optional(), cause: z.string().nullish() })
    .optional(),
});

export function taskCommand(name: string): string[] {
  return ["sh", taskLauncher, name];
}

/** The command with which another program, such as restic, starts a task. Only its exit code reports success. */
export function nestedTask({ name, request }: PythonTask): { argv: string[]; env: Record<string, string> } {
  return { argv: taskCommand(name), env: { MICROCEPH_TASK_REQUEST: JSON.stringify(request) } };
}

/**
 * Runs a task, and returns its result. Throws the task's refusals, and the errors of `runProgram`. A task that has sent an
 * answer closes its session in the background, where the signal no longer stops it.
 */
export async function runPythonTask(
  task: PythonTask,
  { signal, ...options }: Omit<RunOptions, "input">,
  run: typeof runProgram = runProgram,
): Promise<unknown> {
  const stop = new AbortController();
  if (signal?.aborted) stop.abort(signal.reason);
  using _ = signal && addAbortListener(signal, () => stop.abort(signal.reason));
  const answered = Promise.withResolvers<unknown>();
  const ended = runToEnd(task, { ...options, signal: stop.signal }, run, answered.resolve);
  return await Promise.race([answered.promise, ended]);
}

async function runToEnd(
  task: PythonTask,
  options: Omit<RunOptions, "input">,
  run: typeof runProgram,
  onAnswer: (answer: unknown) => void,
): Promise<unknown> {
  const title = `the task ${task.name}`;
  const { launcher = ["--pdeathsig", "KILL"], failure = `${title} failed` } = task;
  let last: z.output<typeof taskMessage> = {};
  await run("setpriv", [...launcher, ...taskCommand(task.name)], {
    // A task can run for days, so its output is not collected.
    onLine: () => undefined,
    ...options,
    title,
    input: `${JSON.stringify(task.request)}\n`,
    onMessage: (line) => {
      const message = taskMessage.safeParse(jsonIn(line)).data ?? {};
      if (message.progress !== undefined) task.onProgress?.(message.progress);
      else if (message.answer !== undefined) onAnswer(message.answer);
      else last = { ...last, ...message };
    },
  }).catch((error: unknown) => {
    // Any other exit code comes from the launcher, whose failure may have caused the task's error.
    if (last.error === undefined || !isMicrocephError(error) || error.data.exitCode !== 1) throw error;
    const { code, message, cause } = last.error;
    const { data } = error;
    if (!isErrorCode(code)) throw new MicrocephError("PROGRAM_FAILED", `${failure}: ${message}`, { data });
    throw task.refusalError?.({ code, message, cause }) ?? new MicrocephError(code, message);
  });
  if (last.result === undefined)
    throw new MicrocephError("PROGRAM_FAILED", `${title} ended without a result`);
  return last.result;
}
