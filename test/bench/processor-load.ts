import { setTimeout as delay } from "node:timers/promises";
import { processorSeconds } from "../lab/support/daemon-cost.ts";

/** A multiple of the period of the reconcilers and probes, so that each turn has the same number of their runs. */
const turnMs = 30_000;

/** Seconds of processor time a minute, as the mean of these processes during one turn. */
export async function load(pids: readonly number[], signal: AbortSignal): Promise<number> {
  const total = (): number => pids.reduce((sum, pid) => sum + processorSeconds(pid), 0);
  const before = total();
  await delay(turnMs, undefined, { signal });
  return ((total() - before) / pids.length) * (60_000 / turnMs);
}
