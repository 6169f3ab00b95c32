import { setTimeout as delay } from "node:timers/promises";
import { MicrocephError } from "../errors/microceph-error.ts";

export interface WaitOptions {
  /** Milliseconds until DEADLINE_EXCEEDED. */
  readonly deadlineMs: number;
  /** The poll interval in milliseconds; default 50. */
  readonly intervalMs?: number;
  readonly signal?: AbortSignal;
}

/**
 * Polls until `check` returns something other than undefined. An error from `check` ends the wait. Throws
 * DEADLINE_EXCEEDED with `what` in the message, or CANCELLED when the signal aborts.
 */
export async function waitUntil<T>(
  what: string,
  check: () => Promise<T | undefined>,
  { deadlineMs, intervalMs = 50, signal }: WaitOptions,
): Promise<T> {
  const end = performance.now() + deadlineMs;
  for (;;) {
    if (signal?.aborted) throw new MicrocephError("CANCELLED", `waiting for ${what} was cancelled`);
    const found = await check();
    if (found !== undefined) return found;
    if (performance.now() >= end) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `timed out after ${deadlineMs} ms waiting for ${what}`, {
        data: { deadlineMs },
      });
    }
    await delay(intervalMs, undefined, signal ? { signal } : {}).catch(() => undefined);
  }
}
