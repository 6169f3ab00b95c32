import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import type { OsdId } from "#ids/ids.ts";
import { type DaemonDeps, unitName } from "../deps.ts";
import { osdState, waitOsdUp } from "./osd.ts";

export interface OsdStartOptions {
  readonly signal?: AbortSignal;
  /** How long to wait for an OSD whose process keeps exiting, in milliseconds; default one minute. */
  readonly upDeadlineMs?: number;
  /** Receives a sentence about what the OSD is doing, whenever that sentence changes. */
  readonly onProgress?: (text: string) => void;
}

const pollIntervalMs = 5_000;
/**
 * An OSD still counts as starting until its process has exited more often than this. A busy device, or an IP address
 * that is assigned late, can cause one or two exits before a slow but successful start.
 */
const toleratedExits = 2;
/** How long an OSD whose store is open may take to be marked up. It may have weeks of maps to read. */
const bootTimeoutMs = 1_800_000;

/**
 * Waits until an OSD that was just started is up. There is no deadline while the OSD's process is opening its store.
 * After a power cut, BlueStore rebuilds its allocation map from all objects, and no time limit would fit every disk.
 * Throws CANCELLED. Throws DEADLINE_EXCEEDED if the process keeps exiting or was stopped, or if the monitors do not
 * mark the OSD up.
 */
export async function waitOsdStarted(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  osd: OsdId,
  { signal, upDeadlineMs = 60_000, onProgress }: OsdStartOptions = {},
): Promise<void> {
  const unit = unitName("osd", osd);
  const begin = performance.now();
  const restartsBefore = (await deps.runner.status(unit))?.restarts ?? 0;
  const wait = { deadlineMs: Math.min(pollIntervalMs, upDeadlineMs), ...(signal && { signal }) };
  let openedAt: number | null = null;
  let reported = "";
  for (;;) {
    try {
      // Poll less often once the OSD has needed more than a few seconds. The default interval of 50 ms is then no
      // longer worth its cost.
      return await waitOsdUp(deps, osd, reported === "" ? wait : { ...wait, intervalMs: 500 });
    } catch (error) {
      if (!isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
    }
    const [status, state] = await Promise.all([deps.runner.status(unit), osdState(deps, osd)]);
    const now = performance.now();
    openedAt = state === undefined ? null : (openedAt ?? now);
    const isAlive = status?.pid != null && status.restarts - restartsBefore <= toleratedExits;
    if (isAlive ? now - (openedAt ?? now) >= bootTimeoutMs : now - begin >= upDeadlineMs) {
      const why = isAlive ? "the monitors did not mark it up" : "its process does not keep running";
      throw new MicrocephError("DEADLINE_EXCEEDED", `${unit} did not come up: ${why}`, { data: { osd } });
    }
    const minutes = Math.floor((now - begin) / 60_000);
    const phase = !isAlive
      ? "has exited and is being restarted"
      : state === undefined
        ? "is opening its store, which can take many minutes on a large disk"
        : `is waiting for the monitors to mark it up (state: ${state})`;
    const text = `${unit} ${phase}${minutes > 0 ? `; ${counted(minutes, "minute")} so far` : ""}`;
    if (text !== reported) onProgress?.(text);
    reported = text;
  }
}
