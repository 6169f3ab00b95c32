import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { durationInWords } from "#ids/duration.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";
import type { ExecutorDeps } from "./executor-deps.ts";
import type { Repeats, RepeatsOptions } from "./repeats.ts";

/**
 * Sends an entry to an agent and waits for the result. If the agent rejects the decision number as stale, the entry
 * gets a new number and is sent once more.
 */
export async function handOver(
  deps: Pick<ExecutorDeps, "sendTask" | "restamp" | "current">,
  entry: Entry,
  agent: PeerId,
  payload: Json,
  signal: AbortSignal,
): Promise<Json> {
  const send = ({ id, kind, number, body }: Entry): Promise<Json> =>
    deps.sendTask(agent, { entry: id, kind, number, body, payload }, signal);
  try {
    return await send(deps.current(entry.id));
  } catch (error) {
    if (!isMicrocephError(error, "STALE_DECISION")) throw error;
    return send(await deps.restamp(entry.id));
  }
}

/**
 * A failing task is retried every 15 seconds, so it may get a new number for about ten minutes before it is paused. The
 * pause does not grow, because the paused task may be a gateway that would start by now.
 */
export const restampLimits: RepeatsOptions = {
  freeCount: 40,
  firstPauseMs: 600_000,
  longestPauseMs: 600_000,
};

/**
 * Limits how often an entry gets a new number. Two tasks that keep failing on one agent supersede each other, unless
 * the agent has one among its `unorderedKinds`. Every attempt would then add a record to the journal.
 * During a pause, only the task with the higher number is executed, and the
 * attempts of the other task throw NOT_READY.
 */
export function pacedRestamp(restamp: ExecutorDeps["restamp"], repeats: Repeats): ExecutorDeps["restamp"] {
  return async (entry) => {
    const pauseMs = repeats.claim(entry);
    if (pauseMs === 0) return restamp(entry);
    throw new MicrocephError(
      "NOT_READY",
      `the next attempt follows within ${durationInWords(pauseMs, "minute")}, because this change and another change on the same node keep failing`,
    );
  };
}
