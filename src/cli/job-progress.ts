import { type ApiClient, jobError } from "#api/client.ts";
import type { Job, SucceededJob } from "#api/contract/jobs.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { formatDuration } from "#ids/duration.ts";
import type { CliIo } from "./io.ts";
import { printable } from "./render/sanitize.ts";
import { TimeLeft } from "./time-left.ts";

/** No operation is silent for longer. */
const longestSilenceMs = 2000;

/** The line that shows a job: how far, what now, for how long. */
export function progressLine(job: Job | undefined, elapsedMs: number, leftMs?: number): string {
  if (!job) return `[ … ] waiting for the daemon to come back (${formatDuration(elapsedMs)})`;
  const left = leftMs === undefined ? "" : `, about ${formatDuration(leftMs)} left`;
  return `[${String(Math.round(job.progress)).padStart(3)}%] ${printable(job.step)} (${formatDuration(elapsedMs)}${left})`;
}

export interface FollowOptions {
  readonly label?: string | undefined;
  /** Ends the waiting, and not the job; default Ctrl-C. */
  readonly signal?: AbortSignal;
  /** Show no progress: what is printed is for a program. */
  readonly silent?: boolean;
}

/**
 * Wait for a job with its progress on standard error where that is a terminal: one line that changes, or, with a
 * label, a line per step and at least every two seconds. Programs often capture both outputs as one, and would find
 * progress amid the answer. Throws the job's error, or CANCELLED on Ctrl-C (the job goes on).
 */
export async function followJob<Result>(
  client: ApiClient,
  started: Job<Result>,
  io: CliIo,
  { label, signal = io.signal, silent = false }: FollowOptions = {},
): Promise<SucceededJob<Result>> {
  const { stderr } = io;
  // Several on one line would overwrite each other.
  const oneLine = label === undefined;
  const visible = stderr.isTTY && !silent;
  const startedAt = io.now();
  let job: Job | undefined = started;
  let shown = { step: "", at: Number.NEGATIVE_INFINITY };
  const timeLeft = new TimeLeft();
  const show = (): void => {
    const left = job && timeLeft.after(job.progress, io.now());
    const line = `${label === undefined ? "" : `${printable(label)}: `}${progressLine(job, io.now() - startedAt, left)}`;
    if (oneLine) stderr.write(`\r\u001b[K${line}`);
    else {
      const step = job?.step ?? "away";
      if (step === shown.step && io.now() - shown.at < longestSilenceMs) return;
      shown = { step, at: io.now() };
      stderr.write(`${line}\n`);
    }
  };
  const stopTicking = visible ? io.every(oneLine ? 500 : longestSilenceMs / 4, show) : () => undefined;
  try {
    const ended = await client.finishJob(started, {
      signal,
      onPoll: (look) => {
        job = look;
        if (visible && (look?.state === undefined || look.state === "running")) show();
      },
    });
    if (ended.state === "failure") throw jobError(ended);
    // The daemon is trusted to keep its contract.
    return ended as SucceededJob<Result>;
  } catch (error) {
    if (signal.aborted && isMicrocephError(error, "CANCELLED")) {
      throw new MicrocephError(
        "CANCELLED",
        `stopped waiting; job ${started.id} continues in the background`,
        { hint: "Follow the job with `microceph jobs show ID`, or stop it with `microceph jobs cancel ID`." },
      );
    }
    throw error;
  } finally {
    stopTicking();
    if (visible && oneLine) stderr.write("\r\u001b[K");
  }
}
