import type { Refusal } from "../api/contract/shape.ts";
import { isUnanswered } from "../ceph/command/arguments.ts";
import { isMicrocephError, type MicrocephError } from "../errors/microceph-error.ts";

/**
 * What a check says against it, for a plan to tell; null: nothing. Throws what is no refusal, as when Ceph does not
 * answer.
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

/** A refusal as a plan reports it. */
export function shownRefusal(error: MicrocephError | null): NonNullable<Refusal> | null {
  if (error === null) return null;
  return { code: error.code, message: error.message };
}
