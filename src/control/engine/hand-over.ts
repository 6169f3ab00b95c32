import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Entry } from "../../state/journal/types.ts";
import type { ExecutorDeps } from "./executor-deps.ts";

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
