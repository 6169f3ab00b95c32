import { retryWhile } from "../../process/wait-until.ts";
import { isUnanswered } from "./arguments.ts";

/** How long a job waits for monitors that do not answer, for example during an election. */
const unansweredTimeoutMs = 120_000;

/**
 * Repeats a query or an idempotent command while the monitors do not answer it. Throws the last error after two
 * minutes, and any other error at once.
 */
export function whileUnanswered<T>(
  act: () => Promise<T>,
  signal: AbortSignal,
  intervalMs = 1_000,
): Promise<T> {
  return retryWhile(isUnanswered, act, { deadlineMs: unansweredTimeoutMs, intervalMs, signal });
}
