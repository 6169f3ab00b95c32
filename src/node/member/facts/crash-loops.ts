import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import type { ProcessReport } from "#ceph/daemons/osd/osd-control.ts";
import { failureLimit } from "#ceph/plan/osd-failures.ts";
import { exitText } from "#ceph/runner/last-exit.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { fieldsOf } from "#ids/json.ts";
import { StableCause, withoutNumbers } from "#process/stable-cause.ts";
import type { FailedProbe } from "#state/document/cluster-document.ts";
import type { FactKind } from "#state/document/fact-kind.ts";
import { coreFacts } from "#state/document/node-facts.ts";

/** The feature that probes services reports this fact. A daemon that fails its probe has not left its crash loop. */
export const failedProbesFact: FactKind<readonly FailedProbe[]> = {
  key: "notAnswering",
  schema: coreFacts.shape.notAnswering,
  isUrgent: true,
};

/** A restarted daemon no longer counts as failing once it has run this much longer than its longest failed run. */
const probationMs = 10_000;
/**
 * A daemon counts as settled once it has completed its start and has run for this long. Its earlier exits are then
 * forgotten. The daemon's supervisor forgets them too.
 */
const settledMs = 60_000;
/**
 * A daemon that has run stably (see `settledMs`) and then exits is restarted by its supervisor after one second. That
 * exit is reported as a failure only if the restart takes longer than this time, or if the daemon exits again.
 */
const quickRestartMs = 3_000;
/**
 * Keeps the reported cause of a crash loop from flapping when a daemon alternates between several errors. The report
 * switches back to an earlier cause only after the currently reported cause has been absent for this many restarts in a
 * row.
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
   * How often the daemon has finished starting up and then exited anyway. If this count is high, finishing startup once
   * more is no evidence that the daemon has recovered.
   */
  relapses: number;
  longestRunMs: number;
  /** Whether the current run has completed its start. */
  hasServed: boolean;
  /** True if the daemon is known to have been settled (see `settledMs`) before the first exit of this series. */
  readonly wasSettled: boolean;
  readonly causes: StableCause<ProcessReport>;
  failure: ProcessReport | null;
}

interface History {
  readonly last: UnitStatus;
  readonly series: Series | null;
}

/**
 * Reports a daemon in a crash loop as `waiting`, with one stable cause, until the daemon has recovered. The supervisor
 * reports two changes of state for each restart. Publishing them all would be expensive, because every change of a
 * member's facts is sent to all members and stored there.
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
    // If the supervisor's process ID has changed, the unit was restarted on purpose, which does not count as a crash.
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
    const { lastExit } = unit;
    const reason = exitText(lastExit);
    const lastError = await this.#deps.lastError(unit.unit);
    const key = `${reason} ${withoutNumbers(lastError ?? "")}`;
    series.failure = series.causes.note(key, { state: "waiting", reason, lastExit, lastError });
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
  // Only an OSD reports reliably that its start is complete. Any other daemon must also have run for `probationMs`.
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
