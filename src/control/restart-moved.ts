import type { DaemonDeps } from "../ceph/daemons/deps.ts";
import { waitOsdUp } from "../ceph/daemons/osd.ts";
import { isMicrocephError } from "../errors/microceph-error.ts";
import { type OsdId, osdId } from "../ids/ids.ts";

export interface MovedDeps extends DaemonDeps {
  /** Milliseconds that an OSD gets to come up after its restart at a new address; default 45 s. */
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
const mostRestarts = 4;

/** Restart the daemons of this node, monitors aside, at their new addresses, and wait for its OSDs. @returns which */
export async function restartMoved(deps: MovedDeps, wait: Wait): Promise<string[]> {
  const units = (await deps.runner.list()).flatMap(({ unit, state }) =>
    unit.startsWith("mon.") || state === "stopped" ? [] : unit,
  );
  await Promise.all(units.map((unit) => deps.runner.restart(unit)));
  await Promise.all(units.map((unit) => untilServing(deps, unit, wait)));
  return units;
}

/**
 * An OSD that does not come up after its restart is restarted some times more: seen with Ceph 16, whose first connection
 * to a monitor may never begin, now and then twice in a row. Whatever keeps it then is shown by its state.
 */
async function untilServing(deps: MovedDeps, unit: string, wait: Wait): Promise<void> {
  const osd = Number(/^osd\.(\d+)$/.exec(unit)?.[1]);
  if (Number.isNaN(osd)) return;
  for (let restarts = 0; !(await comesUp(deps, osdId(osd), wait)); restarts += 1) {
    if (!wait.isStill() || restarts === mostRestarts) return;
    const { state, reason } = (await deps.runner.status(unit)) ?? {};
    deps.log.warn({ osd, state, reason }, "the OSD did not come up at its new address; restarting it again");
    await deps.runner.restart(unit);
  }
}

/** Waits for it, but not beyond the next move. */
async function comesUp(deps: MovedDeps, osd: OsdId, { isStill, signal }: Wait): Promise<boolean> {
  const end = performance.now() + (deps.upMs ?? defaultUpMs);
  for (let left = end - performance.now(); left > 0 && isStill(); left = end - performance.now()) {
    try {
      await waitOsdUp(deps, osd, { deadlineMs: Math.min(left, lookUpMs), signal });
      return true;
    } catch (error) {
      if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
    }
  }
  return false;
}
