import { MicrocephError } from "#errors/microceph-error.ts";
import type { JobTools } from "#node/jobs.ts";
import { PeriodicTask } from "#process/periodic-task.ts";

const checkIntervalMs = 500;

/**
 * Runs work that may take hours, and aborts it as soon as the job is cancelled or `check` throws. The reason is then
 * thrown instead of the work's own error.
 */
export async function watched<T>(
  job: Pick<JobTools, "signal" | "isCancelled">,
  check: () => Promise<void>,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const stop = new AbortController();
  const poll = async (): Promise<void> => {
    if (job.isCancelled?.()) throw new MicrocephError("CANCELLED", "the job was cancelled");
    await check();
  };
  await poll();
  // A poll is not awaited, because a check that hangs must not hide a cancellation.
  const timer = new PeriodicTask(() => void poll().catch((error: unknown) => stop.abort(error)));
  timer.start(checkIntervalMs);
  try {
    return await work(AbortSignal.any([job.signal, stop.signal]));
  } catch (error) {
    throw stop.signal.aborted ? stop.signal.reason : error;
  } finally {
    void timer.stop();
  }
}
