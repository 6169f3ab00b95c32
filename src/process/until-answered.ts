import type { ErrorCode } from "#errors/codes.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { retryWhile } from "./wait-until.ts";

/** The errors of a lost request, reply or leader. They do not show whether the request has taken effect. */
const unansweredCodes: readonly ErrorCode[] = [
  "CEPH_UNREACHABLE",
  "PEER_UNREACHABLE",
  "DEADLINE_EXCEEDED",
  "NO_QUORUM",
  "LEASE_LOST",
];

export interface AnswerWait<T> {
  readonly signal?: AbortSignal | undefined;
  /** How long the request is retried. The default of two minutes outlasts an election or the restart of a daemon. */
  readonly timeoutMs?: number | undefined;
  /**
   * Reads the result of an unanswered attempt, and returns undefined if that attempt has had no effect. Without this
   * function, the request must be a query or idempotent.
   */
  readonly readOutcome?: () => Promise<T | undefined>;
  /** Refusals that are retried as well, because they end by themselves. */
  readonly temporaryCodes?: readonly ErrorCode[];
  /** Called before each pause. It may end the wait by throwing. */
  readonly onWait?: (error: unknown) => void;
}

export function isAnswerLost(error: unknown): boolean {
  return isMicrocephError(error) && unansweredCodes.includes(error.code);
}

/**
 * Sends a request to Ceph, to the leader or to another member until it is answered. Throws the last error after the
 * timeout, and any other error at once.
 */
export function untilAnswered<T>(
  request: () => Promise<T>,
  { signal, timeoutMs = 120_000, readOutcome, temporaryCodes = [], onWait }: AnswerWait<T>,
): Promise<T> {
  let isRepetition = false;
  const attempt = async (): Promise<T> => {
    const outcome = isRepetition ? await readOutcome?.() : undefined;
    return outcome === undefined ? request() : outcome;
  };
  const shouldRetry = (error: unknown): boolean => {
    isRepetition = isAnswerLost(error) || (isMicrocephError(error) && temporaryCodes.includes(error.code));
    if (isRepetition) onWait?.(error);
    return isRepetition;
  };
  return retryWhile(shouldRetry, attempt, { deadlineMs: timeoutMs, intervalMs: 500, signal });
}
