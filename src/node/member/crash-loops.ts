import { askAdminSocket } from "../../ceph/command/admin-socket.ts";
import type { DaemonDeps } from "../../ceph/daemons/deps.ts";
import type { ProcessReport } from "../../ceph/daemons/osd-control.ts";
import { failureLimit } from "../../ceph/plan/osd-failures.ts";
import type { UnitStatus } from "../../ceph/runner/runner.ts";
import { fieldsOf } from "../../ids/json.ts";
import { StableCause, withoutNumbers } from "../../process/stable-cause.ts";

/** How much longer than its failed attempts a daemon must run before it no longer counts as failing. */
const probationMs = 10_000;
/**
 * Once a daemon has completed its start and has run for this long, it counts as settled and its earlier exits
 * are forgotten. Its supervisor does the same.
 */
const settledMs = 60_000;
/**
 * The supervisor restarts a daemon that had been running steadily after one second. Only a longer wait, or a
 * second exit, counts as a failure.
 */
const quickRestartMs = 3_000;
/**
 * If the causes alternate, the reported cause changes to an earlier cause only after this many attempts in
 * which the reported cause did not recur.
 */
const attemptsPerCause = 3;

export interface CrashLoopDeps {
  /** The last error in a unit's log. */
  readonly lastError: (unit: string) => Promise<string | null>;
  /** Whether a running unit has completed its start. */
  readonly serves: (unit: string) => Promise<boolean>;
}

/** A series of exits of one daemon, without a settled run (see `settledMs`) between them. */
interface Series {
  exits: number;
  /**
   * The number of runs that completed their start and then exited. For such a daemon, a completed start does
   * not prove a recovery.
   */
  relapses: number;
  longestRunMs: number;
  /** Whether the current run has completed its start. */
  hasServed: boolean;
  /** Whether the run before the series is known to have been settled (see `settledMs`). */
  readonly wasSettled: boolean;
  readonly causes: StableCause<ProcessReport>;
  failure: ProcessReport | null;
}

interface History {
  readonly last: UnitStatus;
  readonly series: Series | null;
}

/**
 * Reports a daemon in a crash loop as `waiting`, with one cause, until it has recovered. Its supervisor reports two
 * changes for each attempt, and every change of a member's facts is sent to all members and stored there.
 */
export class CrashLoops {
  readonly #deps: CrashLoopDeps;
  #histories = new Map<string, History>();

  constructor(deps: CrashLoopDeps) {
    this.#deps = deps;
  }

  /** Returns what to publish about each unit. `now` is a Unix time in milliseconds. */
  async note(units: readonly UnitStatus[], now: number): Promise<Map<string, ProcessReport>> {
    const histories = await Promise.all(
      units.map(async (unit): Promise<History> => ({ last: unit, series: await this.#follow(unit, now) })),
    );
    this.#histories = new Map(histories.map((history) => [history.last.unit, history]));
    return new Map(histories.map((history) => [history.last.unit, reportOf(history, now)]));
  }

  async #follow(unit: UnitStatus, now: number): Promise<Series | null> {
    if (unit.state !== "running" && unit.state !== "waiting") return null;
    const known = this.#histories.get(unit.unit);
    // A different supervisor means a restart on request, which does not count as a crash.
    const before = known?.last.supervisorPid === unit.supervisorPid ? known : undefined;
    const ranMs = unit.state === "running" ? Math.abs(now - unit.since) : 0;
    let series = before?.series ?? null;
    const exits = exitsOf(unit) - (before === undefined ? 0 : exitsOf(before.last));
    if (exits > 0 && (before !== undefined || ranMs < probationMs)) {
      const lastRunMs = before?.last.state === "running" ? Math.abs(unit.since - before.last.since) : 0;
      series = await this.#addExits(unit, series, exits, lastRunMs);
    }
    if (series === null || unit.state === "waiting") return series;
    series.hasServed ||= await this.#deps.serves(unit.unit);
    return series.hasServed && ranMs >= settledMs + probationMs ? null : series;
  }

  async #addExits(unit: UnitStatus, open: Series | null, exits: number, lastRunMs: number): Promise<Series> {
    const wasSettled = lastRunMs >= settledMs && (open === null || open.hasServed);
    const series: Series =
      open === null || wasSettled
        ? { ...noExits, wasSettled, causes: new StableCause(attemptsPerCause) }
        : open;
    series.exits += exits;
    if (series.hasServed) series.relapses += 1;
    if (!wasSettled) series.longestRunMs = Math.max(series.longestRunMs, lastRunMs);
    series.hasServed = false;
    const reason = unit.reason.replace(/; starts again in .*|, then started again$/, "");
    const lastError = await this.#deps.lastError(unit.unit);
    const key = `${reason} ${withoutNumbers(lastError ?? "")}`;
    series.failure = series.causes.note(key, { state: "waiting", reason, lastError });
    return series;
  }
}

const noExits = { exits: 0, relapses: 0, longestRunMs: 0, hasServed: false, failure: null };

function exitsOf({ state, restarts }: UnitStatus): number {
  return restarts + (state === "waiting" ? 1 : 0);
}

function reportOf({ last: { unit, state, reason, since }, series }: History, now: number): ProcessReport {
  if (series === null || series.failure === null) return { state, reason };
  const { exits, relapses, longestRunMs, hasServed, wasSettled, failure } = series;
  const elapsedMs = Math.abs(now - since);
  const running: ProcessReport = { state: "running", reason };
  if (state === "waiting") return exits === 1 && wasSettled && elapsedMs < quickRestartMs ? running : failure;
  if (exits === 1 || elapsedMs >= longestRunMs + probationMs) return running;
  if (!hasServed) return failure;
  if (relapses >= failureLimit) return elapsedMs >= settledMs ? running : failure;
  // Only an OSD reports reliably that its start is complete.
  return unit.startsWith("osd.") || elapsedMs >= probationMs ? running : failure;
}

/** Whether an OSD is up, or a monitor, manager or metadata server answers on its admin socket. True for other units. */
export async function hasStarted({ paths }: Pick<DaemonDeps, "paths">, unit: string): Promise<boolean> {
  const [, type, id] = /^(osd|mon|mgr|mds)\.(.+)$/.exec(unit) ?? [];
  if (type === undefined || id === undefined) return true;
  const request = { prefix: type === "osd" ? "status" : "version" };
  return askAdminSocket(paths.adminSocket(type, id), request, { deadlineMs: 1_000 }).then(
    (answer) => type !== "osd" || fieldsOf(answer).state === "active",
    () => false,
  );
}
