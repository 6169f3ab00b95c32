import { isMicrocephError } from "#errors/microceph-error.ts";
import type { EntryId } from "#ids/ids.ts";
import type { Executor } from "./controller.ts";

/**
 * The timeout of a Ceph command after an earlier one has timed out. It exceeds the lease's TTL, but the command cannot
 * outlast the lease: its signal aborts it when half of the TTL has passed without a renewal.
 */
const slowCallMs = 20_000;

/** The signals of the attempts whose commands get `slowCallMs`. */
const slowAttempts = new WeakSet<AbortSignal>();

/** The shortest timeout for a Ceph command of the attempt that has this signal. */
export function minimumCallMs(signal: AbortSignal): number {
  return slowAttempts.has(signal) ? slowCallMs : 0;
}

/**
 * Gives the next attempt of a decision more time for its Ceph commands if one of them has timed out. Otherwise every
 * attempt would time out if a needed monitor has a slow disk. This applies to the commands that use `withinLease`.
 */
export function extendAfterTimeout(executor: Executor): Executor {
  const timedOut = new Set<EntryId>();
  return async (entry, termSignal) => {
    const isSlow = timedOut.delete(entry.id);
    // All decisions of a term share one signal, so a slow attempt needs its own.
    const signal = isSlow ? AbortSignal.any([termSignal]) : termSignal;
    if (isSlow) slowAttempts.add(signal);
    try {
      return await executor(entry, signal);
    } catch (error) {
      if (isMicrocephError(error, "DEADLINE_EXCEEDED") && "command" in error.data) timedOut.add(entry.id);
      throw error;
    }
  };
}
