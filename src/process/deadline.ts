import { MicrocephError } from "#errors/microceph-error.ts";

export interface Deadline {
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Runs `work` with a deadline. The promise settles in time even if the work ignores its signal, as a write to a dead
 * peer does.
 * @throws DEADLINE_EXCEEDED, CANCELLED if the caller's signal aborts, or any error that `work` throws before then
 */
export async function withDeadline<T>(
  { deadlineMs, signal }: Deadline,
  what: string,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const { promise: stopped, reject } = Promise.withResolvers<never>();
  const stop = (error: MicrocephError): void => {
    // Reject before aborting, so that the caller sees this error and not an error from the aborted work.
    reject(error);
    controller.abort(error);
  };
  const cancel = (): void => stop(new MicrocephError("CANCELLED", `${what}: cancelled`));
  if (signal?.aborted) throw new MicrocephError("CANCELLED", `${what}: cancelled`);
  const timeoutMessage = `${what}: no answer within ${deadlineMs} ms`;
  const timer = setTimeout(
    () => stop(new MicrocephError("DEADLINE_EXCEEDED", timeoutMessage, { data: { deadlineMs } })),
    deadlineMs,
  );
  timer.unref();
  signal?.addEventListener("abort", cancel, { once: true });
  try {
    return await Promise.race([stopped, work(controller.signal)]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", cancel);
    stopped.catch(() => undefined);
  }
}
