import { setTimeout as delay } from "node:timers/promises";
import { MicrocephError } from "#errors/microceph-error.ts";

export interface WaitOptions {
  /** Milliseconds after which no further attempt is scheduled. There is always one attempt. */
  readonly deadlineMs: number;
  /** The poll interval in milliseconds; default 50. */
  readonly intervalMs?: number;
  readonly signal?: AbortSignal;
}

/** Callers often pass on the optional signal of their own caller. */
type PollOptions = Omit<WaitOptions, "signal"> & { readonly signal?: AbortSignal | undefined };

/**
 * Polls until `check` returns something other than undefined. An error from `check` ends the wait. Throws
 * DEADLINE_EXCEEDED with `what` in the message, or CANCELLED when the signal aborts.
 */
export async function waitUntil<T>(
  what: string,
  check: () => Promise<T | undefined>,
  { deadlineMs, intervalMs = 50, signal }: WaitOptions,
): Promise<T> {
  const attempt = (): Promise<T | undefined> => {
    if (signal?.aborted) throw new MicrocephError("CANCELLED", `waiting for ${what} was cancelled`);
    return check();
  };
  const pause = (): Promise<void> => delay(intervalMs, undefined, { signal }).catch(() => undefined);
  const found = await poll(attempt, deadlineMs, pause);
  if (found !== undefined) return found;
  throw new MicrocephError("DEADLINE_EXCEEDED", `timed out after ${deadlineMs} ms waiting for ${what}`, {
    data: { deadlineMs },
  });
}

/**
 * Like `waitUntil`, but returns undefined at the deadline, so that the caller can continue or throw its own error.
 * Throws an AbortError when the signal interrupts a pause.
 */
export function pollUntil<T>(
  check: () => Promise<T | undefined>,
  { deadlineMs, intervalMs = 50, signal }: PollOptions,
): Promise<T | undefined> {
  return poll(check, deadlineMs, () => delay(intervalMs, undefined, { signal }));
}

/**
 * Repeats `act` while it fails with an error that `shouldRetry` accepts. Throws any other error at once, and the last
 * error after the deadline, without asking `shouldRetry`. Throws an AbortError when the signal interrupts a pause.
 */
export async function retryWhile<T>(
  shouldRetry: (error: unknown) => boolean | Promise<boolean>,
  act: () => Promise<T>,
  { deadlineMs, intervalMs = 50, signal }: PollOptions,
): Promise<T> {
  const end = performance.now() + deadlineMs;
  for (;;) {
    try {
      return await act();
    } catch (error) {
      if (performance.now() >= end || !(await shouldRetry(error))) throw error;
    }
    await delay(intervalMs, undefined, { signal });
  }
}

export function sleepUnreferenced(ms: number, signal: AbortSignal): Promise<void> {
  return delay(ms, undefined, { signal, ref: false }).catch(() => undefined);
}

async function poll<T>(
  check: () => Promise<T | undefined>,
  deadlineMs: number,
  pause: () => Promise<void>,
): Promise<T | undefined> {
  const end = performance.now() + deadlineMs;
  for (;;) {
    const found = await check();
    if (found !== undefined || performance.now() >= end) return found;
    await pause();
  }
}
