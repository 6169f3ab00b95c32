import { z } from "zod";
import type { KeyValueStore } from "#control/services/deployment-record.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { runningBuild } from "#version/build.ts";

const storeKey = "upgrade/last-trial";
const lastTrial = z.object({ unit: z.string(), from: z.number(), until: z.number() });
const failedTrial = z.object({ build: z.string(), fault: z.string() });
/** Ends the period of a trial that was interrupted. */
const longestMs = 1_800_000;

/** Runs the trial of a unit, and stores its period and its failure. */
export async function recordTrial(
  store: Pick<KeyValueStore, "put">,
  now: () => number,
  unit: string,
  trial: () => Promise<void>,
): Promise<void> {
  const from = now();
  store.put(storeKey, { unit, from, until: from + longestMs });
  let failure = {};
  try {
    await trial();
  } catch (error) {
    if (isMicrocephError(error, "PROGRAM_FAILED")) failure = { build: runningBuild, fault: error.message };
    throw error;
  } finally {
    store.put(storeKey, { unit, from, until: now(), ...failure });
  }
}

/** Why the last trial on this node has failed; undefined if it has passed, or has tried another build. */
export function lastTrialFault(store: { get(key: string): unknown }): string | undefined {
  const trial = failedTrial.safeParse(store.get(storeKey)).data;
  return trial?.build === runningBuild ? trial.fault.slice(0, 1000) : undefined;
}

/** Whether an update was trying a new version of the daemon with this Ceph user. The update reports such a crash itself. */
export function wasOnTrial(store: { get(key: string): unknown }, entity: string, at: number): boolean {
  const trial = lastTrial.safeParse(store.get(storeKey)).data;
  return trial !== undefined && entity.endsWith(trial.unit) && at >= trial.from && at <= trial.until;
}
