import type { DaemonDeps } from "../ceph/daemons/deps.ts";
import { waitOsdUp } from "../ceph/daemons/osd.ts";
import { isMicrocephError } from "../errors/microceph-error.ts";
import { osdId } from "../ids/ids.ts";

export interface MovedDeps extends DaemonDeps {
  /** How long the move waits for an OSD to come up at its new address; default 45 s. */
  readonly upMs?: number;
}

interface Wait {
  /** Whether the addresses are still those that the daemons are restarted for. */
  readonly isStill: () => boolean;
  readonly signal: AbortSignal;
}

const defaultUpMs = 45_000;
/** Milliseconds between two looks whether the node has moved on meanwhile. */
const lookUpMs = 5_000;

/** Restart the daemons of this node, monitors aside, at their new addresses, and wait for its OSDs. @returns which */
export async function restartMoved(deps: MovedDeps, wait: Wait): Promise<string[]> {
  const units = (await deps.runner.list()).flatMap(({ unit, state }) =>
    unit.startsWith("mon.") || state === "stopped" ? [] : unit,
  );
  await Promise.all(units.map((unit) => deps.runner.restart(unit)));
  await Promise.all(units.map((unit) => untilServing(deps, unit, wait)));
  return units;
}

/** An OSD that takes longer is left to its supervisor. A restart would make a slow disk begin its recovery again. */
async function untilServing(deps: MovedDeps, unit: string, { isStill, signal }: Wait): Promise<void> {
  const osd = Number(/^osd\.(\d+)$/.exec(unit)?.[1]);
  if (Number.isNaN(osd)) return;
  const end = performance.now() + (deps.upMs ?? defaultUpMs);
  for (let left = end - performance.now(); left > 0 && isStill(); left = end - performance.now()) {
    try {
      return await waitOsdUp(deps, osdId(osd), { deadlineMs: Math.min(left, lookUpMs), signal });
    } catch (error) {
      if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
    }
  }
}
