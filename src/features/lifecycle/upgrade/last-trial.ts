import { z } from "zod";
import type { KeyValueStore } from "../../../control/services/deployment-record.ts";

const storeKey = "upgrade/last-trial";
const lastTrial = z.object({ unit: z.string(), from: z.number(), until: z.number() });
/** Ends the period of a trial that was interrupted. */
const longestMs = 1_800_000;

/** Runs the trial of a unit, and stores its period. */
export async function recordTrial(
  store: Pick<KeyValueStore, "put">,
  now: () => number,
  unit: string,
  trial: () => Promise<void>,
): Promise<void> {
  const from = now();
  store.put(storeKey, { unit, from, until: from + longestMs });
  await trial().finally(() => store.put(storeKey, { unit, from, until: now() }));
}

/** Whether an update was trying a new version of the daemon with this Ceph user. The update reports such a crash itself. */
export function wasOnTrial(store: { get(key: string): unknown }, entity: string, at: number): boolean {
  const trial = lastTrial.safeParse(store.get(storeKey)).data;
  return trial !== undefined && entity.endsWith(trial.unit) && at >= trial.from && at <= trial.until;
}
