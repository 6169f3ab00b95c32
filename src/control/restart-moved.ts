import { readFile } from "node:fs/promises";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { osdState, waitOsdUp } from "#ceph/daemons/osd/osd.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { type OsdId, osdId } from "#ids/ids.ts";

export interface MovedDeps extends DaemonDeps {
  /** How long the move waits for an OSD to come up at its new address; default 45 s. */
  readonly upMs?: number;
  /** How many bytes a process has read from storage, or null if that is unknown. Default: read from /proc. */
  readonly bytesRead?: (pid: number) => Promise<number | null>;
}

interface Wait {
  /** Whether the addresses for which the daemons are being restarted are still the current ones. */
  readonly isCurrent: () => boolean;
  readonly signal: AbortSignal;
}

const defaultUpMs = 45_000;
/** The interval between checks whether the node's addresses have changed again. */
const pollIntervalMs = 5_000;
const maxRestarts = 4;

/**
 * Restarts this node's daemons, except the monitor, at their new addresses, and waits for the OSDs.
 * @returns the restarted units
 */
export async function restartMoved(deps: MovedDeps, wait: Wait): Promise<string[]> {
  const units = (await deps.runner.list()).flatMap(({ unit, state }) =>
    unit.startsWith("mon.") || state === "stopped" ? [] : unit,
  );
  await Promise.all(units.map((unit) => deps.runner.restart(unit)));
  await Promise.all(units.map((unit) => untilServing(deps, unit, wait)));
  return units;
}

/**
 * With Ceph 16, an OSD's first connection to a monitor sometimes never begins, even twice in a row. Such an OSD neither
 * answers nor reads its disk, and is restarted. An OSD that is reading is left alone however long it takes, because a
 * restart would make a slow disk begin its recovery again.
 */
async function untilServing(deps: MovedDeps, unit: string, wait: Wait): Promise<void> {
  const id = Number(/^osd\.(\d+)$/.exec(unit)?.[1]);
  if (Number.isNaN(id)) return;
  const osd = osdId(id);
  const halfMs = (deps.upMs ?? defaultUpMs) / 2;
  for (let restarts = 0; ; restarts += 1) {
    if (await comesUp(deps, osd, halfMs, wait)) return;
    const before = await readingProgress(deps, unit);
    if (await comesUp(deps, osd, halfMs, wait)) return;
    const isIdle = before !== null && before === (await readingProgress(deps, unit));
    if (!isIdle || restarts === maxRestarts || (await osdState(deps, osd)) !== undefined || !wait.isCurrent())
      return;
    deps.log.warn({ osd }, "restarting an OSD that hung while it was starting at its new address");
    await deps.runner.restart(unit);
  }
}

async function comesUp(
  deps: MovedDeps,
  osd: OsdId,
  withinMs: number,
  { isCurrent, signal }: Wait,
): Promise<boolean> {
  const end = performance.now() + withinMs;
  for (let left = withinMs; left > 0 && isCurrent(); left = end - performance.now()) {
    try {
      await waitOsdUp(deps, osd, { deadlineMs: Math.min(left, pollIntervalMs), signal });
      return true;
    } catch (error) {
      if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
    }
  }
  return false;
}

/**
 * A value that changes whenever the unit's process reads from storage or is replaced. Null if the unit has no process.
 */
async function readingProgress(
  { runner, bytesRead = bytesReadBy }: MovedDeps,
  unit: string,
): Promise<string | null> {
  const pid = (await runner.status(unit))?.pid ?? null;
  const bytes = pid === null ? null : await bytesRead(pid);
  return bytes === null ? null : `${pid} ${bytes}`;
}

async function bytesReadBy(pid: number): Promise<number | null> {
  const text = await readFile(`/proc/${pid}/io`, "utf8").catch(() => "");
  const bytes = /^read_bytes: (\d+)$/m.exec(text)?.[1];
  return bytes === undefined ? null : Number(bytes);
}
