import { constants } from "node:os";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { signalProcess } from "#ceph/runner/processes.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { overrideRuntime } from "#process/runtime.ts";
import { waitUntil } from "#process/wait-until.ts";

type Deps = Pick<DaemonDeps, "paths" | "runner">;

export interface TriedDaemon {
  /** For example "the SMB gateway on n1". */
  readonly title: string;
  /** The daemon's unit, and then the units of its helpers. */
  readonly units: readonly [string, ...string[]];
  /** The time from the start of the process until it must answer. */
  readonly answerMs: number;
  /** True if a failed process is killed, so that clients do not also wait for an orderly stop. */
  readonly mayKill: boolean;
  /** Resolves when the daemon serves. */
  restart(signal: AbortSignal, options?: { readonly isPlanned: boolean }): Promise<void>;
  answers(signal: AbortSignal): Promise<boolean>;
  /** The shares that worked before the trial, and do not work now. */
  lostShares?(signal: AbortSignal): Promise<readonly string[]>;
}

export interface Trial {
  readonly runtime: string;
  /** True if an interrupted trial has already started the daemon from `runtime`. */
  readonly isStarted?: boolean;
  /** Gives a slow host three times as long. */
  readonly isPatient?: boolean;
  readonly signal: AbortSignal;
}

/** The processes must keep running for this long after the first answer. */
const stableMs = 2_000;
/** An OSD answers on its admin socket long before it has opened a large store. */
const servingMs = 1_800_000;

/** A busy device or a missing export can cause two exits before a successful start. */
export function keepsExiting({ state, restarts }: UnitStatus): boolean {
  return state === "waiting" && restarts >= 2;
}

/** A daemon that the kernel has killed for lack of memory does not count. */
export function hasCrashed({ lastExit }: UnitStatus): boolean {
  const { SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV } = constants.signals;
  return [SIGILL, SIGABRT, SIGBUS, SIGFPE, SIGSEGV].some((signal) => lastExit === 128 + signal);
}

/**
 * Restarts a daemon from another runtime than the active one. If the daemon does not work, it returns to the active
 * runtime where its store allows that, and PROGRAM_FAILED is thrown.
 */
export async function tryRuntime(deps: Deps, daemon: TriedDaemon, trial: Trial): Promise<void> {
  const { units, title } = daemon;
  const [unit] = units;
  for (const one of units) overrideRuntime(one, trial.runtime);
  const fault = await watchStart(deps, daemon, trial).catch(messageOf);
  for (const one of units) overrideRuntime(one, null);
  trial.signal.throwIfAborted();
  if (fault === null) return;
  const outcome = await fallBack(deps, daemon, trial.signal);
  throw new MicrocephError(
    "PROGRAM_FAILED",
    `${title} does not work in the new version: ${fault} (see ${deps.paths.supervisors}/${unit}/log). ${outcome}`,
    { data: { unit } },
  );
}

/** Returns the daemon's fault, or null if it serves. */
async function watchStart({ runner }: Deps, daemon: TriedDaemon, trial: Trial): Promise<string | null> {
  const read = async (): Promise<UnitStatus[]> =>
    (await Promise.all(daemon.units.map((unit) => runner.status(unit)))).flatMap((status) => status ?? []);
  const former = trial.isStarted ? [] : (await read()).map(({ supervisorPid }) => supervisorPid);
  const patience = trial.isPatient ? 3 : 1;
  const answerMs = daemon.answerMs * patience;
  const ended = new AbortController();
  const signal = AbortSignal.any([trial.signal, ended.signal]);
  let restartFault: string | null | undefined;
  const restart = (trial.isStarted ? Promise.resolve() : daemon.restart(signal, { isPlanned: true }))
    .then(() => null, messageOf)
    .then((fault) => {
      restartFault = fault;
    });
  let startedAt: number | undefined;
  let answered: { readonly pids: string; readonly at: number } | undefined;
  let lost: readonly string[] = [];
  const check = async (): Promise<string | null | undefined> => {
    if (restartFault) return restartFault;
    const units = await read();
    const started = units.filter(({ supervisorPid: pid }) => pid !== null && !former.includes(pid));
    const exiting = started.find(keepsExiting);
    if (exiting) return `it keeps exiting with status ${exiting.lastExit}`;
    if (started.length === 0 && restartFault === undefined) return undefined;
    startedAt ??= performance.now();
    const pids = started.flatMap(({ pid }) => pid ?? []);
    if (answered?.pids === pids.join())
      return performance.now() - answered.at >= stableMs ? restartFault : undefined;
    const leftMs = Math.ceil(startedAt + answerMs - performance.now());
    if (leftMs <= 0)
      return lost.length > 0
        ? `it cannot open the share ${lost[0]}`
        : `it did not answer within ${answerMs / 1000} seconds`;
    const inTime = AbortSignal.any([signal, AbortSignal.timeout(leftMs)]);
    // A helper that the daemon does not need, such as a relay without a virtual IP, has no unit.
    if (pids.length < Math.max(1, units.length) || !(await daemon.answers(inTime))) return undefined;
    lost = (await daemon.lostShares?.(inTime)) ?? [];
    if (lost.length === 0) answered = { pids: pids.join(), at: performance.now() };
    return undefined;
  };
  try {
    return await waitUntil("it to serve", check, {
      deadlineMs: servingMs * patience,
      intervalMs: 250,
      signal,
    });
  } finally {
    ended.abort();
    await restart;
  }
}

/** Returns a sentence about the daemon's state afterwards. */
async function fallBack({ paths, runner }: Deps, daemon: TriedDaemon, signal: AbortSignal): Promise<string> {
  const [unit] = daemon.units;
  if ((await new UnitDirectory(paths.supervisors, unit).requiredRuntime()) !== undefined)
    return "It cannot return to the previous version, because the newer Ceph may have changed its data";
  const pid = (await runner.status(unit))?.pid ?? null;
  if (daemon.mayKill && pid !== null) signalProcess(pid, "SIGKILL");
  try {
    await daemon.restart(signal);
    return "It runs the previous version again";
  } catch (error) {
    signal.throwIfAborted();
    return `It did not start with the previous version either: ${messageOf(error)}`;
  }
}
