import { z } from "zod";
import type { Entry } from "#state/journal/types.ts";
import { kinds, monitorOutBody } from "../decisions.ts";

const withEpoch = z.object({ epoch: z.int() });

/**
 * The newest epoch of the monitor map that a decision has recorded. Epochs from before a rebuild or a renumbering of
 * the monitors are ignored, because those decisions replace the map.
 */
export function recordedEpoch(entries: readonly Entry[]): number {
  let newest = 0;
  for (const { kind, state, body, result } of entries) {
    if (state !== "done") continue;
    if (kind === kinds.rebuild || kind === kinds.renumber) newest = 0;
    if (kind !== kinds.monitor && kind !== kinds.monitorOut && kind !== kinds.renumber) continue;
    const removal = kind === kinds.monitorOut ? monitorOutBody.safeParse(body).data : undefined;
    const afterRemoval = removal?.withoutQuorum === undefined ? 0 : removal.monmapEpoch + 1;
    newest = Math.max(newest, afterRemoval, withEpoch.safeParse(result).data?.epoch ?? 0);
  }
  return newest;
}
