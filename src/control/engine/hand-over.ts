import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Entry } from "../../state/journal/types.ts";
import type { ExecutorDeps } from "./executor-deps.ts";
import type { Repeats } from "./repeats.ts";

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
 * Limits how often an entry gets a new number. Two tasks that keep failing on one agent supersede each other, so every
 * attempt would add a record to the journal. During a pause, only the task with the higher number is executed, and the
 * attempts of the other task throw NOT_READY.
 */
export function pacedRestamp(restamp: ExecutorDeps["restamp"], repeats: Repeats): ExecutorDeps["restamp"] {
  return async (entry) => {
    if (repeats.claim(entry) === 0) return restamp(entry);
    throw new MicrocephError(
      "NOT_READY",
      "the next attempt is postponed, because this change and another change on the same node keep failing",
      { hint: "Run `microceph plan` to see the error of the other change." },
    );
  };
}
