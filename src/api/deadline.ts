import { MicrocephError } from "../errors/microceph-error.ts";

/**
 * Run with a signal that aborts when `caller` does or after `deadlineMs`, and do not wait for work that
 * ignores it. Throws DEADLINE_EXCEEDED or CANCELLED.
 */
export async function withDeadline<T>(
  deadlineMs: number,
  caller: AbortSignal,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const ending = new AbortController();
  const { promise: ended, reject } = Promise.withResolvers<never>();
  const end = (code: "DEADLINE_EXCEEDED" | "CANCELLED", message: string): void => {
    const error = new MicrocephError(code, message);
    reject(error);
    ending.abort(error);
  };
  const timer = setTimeout(() => end("DEADLINE_EXCEEDED", `no answer within ${deadlineMs} ms`), deadlineMs);
  const onLeave = (): void => end("CANCELLED", "the client disconnected");
  if (caller.aborted) onLeave();
  else caller.addEventListener("abort", onLeave, { once: true });
  try {
    return await Promise.race([run(ending.signal), ended]);
  } finally {
    clearTimeout(timer);
    caller.removeEventListener("abort", onLeave);
    ended.catch(() => undefined);
  }
}
