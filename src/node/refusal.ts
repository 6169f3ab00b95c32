import type { Refusal } from "#api/contract/shape.ts";
import { isUnanswered } from "#ceph/command/arguments.ts";
import { isMicrocephError, type MicrocephError } from "#errors/microceph-error.ts";

/**
 * Runs a check and returns its refusal for a dry run to report; null if the check passes. Other errors, such as
 * a timeout of Ceph, are thrown.
 */
export async function refusalOf(check: () => Promise<unknown>): Promise<NonNullable<Refusal> | null> {
  try {
    await check();
    return null;
  } catch (error) {
    if (!isMicrocephError(error) || isUnanswered(error) || error.exitCode !== 4) throw error;
    return shownRefusal(error);
  }
}

/** Converts the error with which an operation would be refused into the form that a dry run reports. */
export function shownRefusal(error: MicrocephError | null): NonNullable<Refusal> | null {
  if (error === null) return null;
  return { code: error.code, message: error.message, ...error.ownAdvice };
}
