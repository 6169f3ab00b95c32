import { type FSWatcher, watch } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import type { Logger } from "pino";
import { MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say } from "#health/text.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { pollUntil } from "#process/wait-until.ts";
import { writableDirectories } from "./account.ts";
import { isAlive, type ProcessRecord, signalProcess } from "./processes.ts";
import type { EnsureResult, Runner, UnitSpec, UnitStatus } from "./runner.ts";
import { type StartSupervisor, startDetached } from "./start-supervisor.ts";
import { defaultStopSeconds, specHash, UnitDirectory, unitNames } from "./unit-directory.ts";

export interface ProcessRunnerOptions {
  /** The directory of all units, `<state>/supervisors`. */
  readonly directory: string;
  /**
   * The path of supervise.sh. By default the script is next to this module. A bundled build of microcephd passes the
   * path of its own copy.
   */
  readonly script?: string;
  /** Whether programs run as the users that their specs name; default false. drop-privileges.sh is beside `script`. */
  readonly dropsPrivileges?: boolean;
  /** How supervisors are started; default: as processes in sessions of their own. */
  readonly start?: StartSupervisor;
  /** The interval between checks for supervisors that have died, in milliseconds; default 5 s. */
  readonly sweepMs?: number;
  /** Back-off before a program is started again, in milliseconds; default 1 s doubling to 30 s, reset after 60 s. */
  readonly backOff?: { readonly firstMs: number; readonly mostMs: number; readonly resetMs: number };
}

const defaultBackOff = { firstMs: 1000, mostMs: 30_000, resetMs: 60_000 };
const startDeadlineMs = 10_000;
/** The time that a supervisor gets to stop, in addition to its program's stop timeout. */
const stopMarginMs = 5000;

/**
 * Runs each unit under its own supervisor (supervise.sh), so that the unit keeps running when microcephd is
 * stopped, killed or upgraded. All state is in the unit's directory. A new microcephd process finds the
 * supervisors there and adopts them, however they were started.
 */
export class ProcessRunner implements Runner {
  readonly #options: ProcessRunnerOptions;
  readonly #log: Logger;
  readonly #queues = new Map<string, Promise<unknown>>();
  /**
   * The units that should be running: `ensure` was called for them, and they have not been stopped since. Their
   * supervisors are restarted if they die.
   */
  readonly #desired = new Set<string>();
  /**
   * The suspended units. The value says whether the unit was running before the suspension, and so must be started by
   * `resume`.
   */
  readonly #suspended = new Map<string, boolean>();
  readonly #watchers = new Map<string, FSWatcher>();
  readonly #listeners = new Set<(status: UnitStatus) => void>();
  readonly #lastSeen = new Map<string, string>();
  /**
   * Periodically restarts supervisors that have died. The task does not await the restarts, because one slow unit must
   * not delay the next check of the other units.
   */
  readonly #sweep = new PeriodicTask(() => void this.#repairAll());
  #wasOpened = false;

  constructor(options: ProcessRunnerOptions, deps: { readonly log: Logger }) {
    this.#options = options;
    this.#log = deps.log;
  }

  async open(): Promise<void> {
    await mkdir(this.#options.directory, { recursive: true, mode: 0o700 });
    for (const unit of await unitNames(this.#options.directory)) this.#watch(unit);
    this.#wasOpened = true;
    this.#sweep.start(this.#options.sweepMs ?? 5000);
  }

  async close(): Promise<void> {
    void this.#sweep.stop();
    this.#desired.clear();
    for (const watcher of this.#watchers.values()) watcher.close();
    this.#watchers.clear();
    this.#listeners.clear();
    await Promise.allSettled(this.#queues.values());
  }

  ensure(
    unit: string,
    spec: UnitSpec,
    options: { readonly restartIfChanged?: boolean } = {},
  ): Promise<EnsureResult> {
    return this.#oneAtATime(unit, async (directory) => {
      const result = await this.#ensure(directory, spec, options.restartIfChanged ?? false);
      this.#desired.add(unit);
      this.#watch(unit);
      return result;
    });
  }

  stop(unit: string, options: { readonly removeAlso?: boolean } = {}): Promise<void> {
    return this.#oneAtATime(unit, async (directory) => {
      this.#desired.delete(unit);
      if (!(await directory.exists())) return;
      await this.#stop(directory);
      if (!options.removeAlso) return;
      this.#watchers.get(unit)?.close();
      this.#watchers.delete(unit);
      this.#lastSeen.delete(unit);
      await directory.remove();
    });
  }

  restart(unit: string): Promise<UnitStatus> {
    return this.#oneAtATime(unit, async (directory) => {
      const spec = await directory.spec();
      if (!spec)
        throw new MicrocephError("NOT_FOUND", `cannot restart ${unit}, because this node does not run it`, {
          data: { unit },
        });
      await this.#stop(directory);
      await this.#start(directory, spec);
      this.#desired.add(unit);
      return this.#status(directory);
    });
  }

  suspend(unit: string): Promise<void> {
    return this.#oneAtATime(unit, async (directory) => {
      if (!this.#suspended.has(unit)) this.#suspended.set(unit, await isAlive(await directory.supervisor()));
      this.#desired.delete(unit);
      if (await directory.exists()) await this.#stop(directory);
    });
  }

  async resume(): Promise<void> {
    const units = [...this.#suspended].flatMap(([unit, wasSupervised]) => (wasSupervised ? [unit] : []));
    this.#suspended.clear();
    await Promise.all(
      units.map(async (unit) => (await this.#directory(unit).exists()) && this.restart(unit)),
    );
  }

  async status(unit: string): Promise<UnitStatus | undefined> {
    const directory = this.#directory(unit);
    return (await directory.exists()) ? this.#status(directory) : undefined;
  }

  async list(): Promise<UnitStatus[]> {
    const units = await unitNames(this.#options.directory);
    return Promise.all(units.map((unit) => this.#status(this.#directory(unit))));
  }

  onChange(listener: (status: UnitStatus) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async #ensure(directory: UnitDirectory, spec: UnitSpec, restartIfChanged: boolean): Promise<EnsureResult> {
    if ((await isAlive(await directory.supervisor())) && !(await directory.forbidden())) {
      const present = await directory.spec();
      const { account, extraArgs, wrapper } = spec;
      const updated = present && {
        ...present,
        ...(account && { account }),
        ...(extraArgs && { extraArgs }),
        ...(wrapper && { wrapper }),
      };
      if (updated && !isDeepStrictEqual(present, updated)) {
        // Store the new account and arguments, so that the next `restart` uses them. A failed write is only logged,
        // because a full disk must not keep a running program from being adopted.
        await directory
          .writeSpec(updated)
          .catch((err: unknown) =>
            this.#log.warn(
              { unit: directory.unit, err },
              "could not record the system user and the arguments for the next start of a daemon",
            ),
          );
      }
      if (present && specHash(present) === specHash(spec)) {
        // Earlier versions did not store `runtime` in the spec. It is added now, because `restart` needs to know which
        // Ceph installation the spec refers to.
        if (present.runtime === undefined && spec.runtime !== undefined) await directory.write(spec);
        return { action: "unchanged", status: await this.#status(directory) };
      }
      if (!restartIfChanged) return { action: "differs", status: await this.#status(directory) };
      await this.#stop(directory);
      await this.#start(directory, spec);
      return { action: "restarted", status: await this.#status(directory) };
    }
    // If the stop marker exists, an earlier stop was interrupted and must be finished first.
    if (await directory.forbidden()) await this.#stop(directory);
    await this.#start(directory, spec);
    return { action: "started", status: await this.#status(directory) };
  }

  /**
   * Starts a supervisor. If another microcephd process has just started one for this unit, that supervisor is
   * adopted.
   */
  async #start(directory: UnitDirectory, spec: UnitSpec): Promise<void> {
    if (this.#suspended.has(directory.unit)) {
      throw new MicrocephError(
        "NOT_READY",
        `${directory.unit} is stopped because the cluster is shutting down`,
        {
          hint: say`to start {Ceph|the cluster} again, ${mayRun("cancelShutdown")}`,
        },
      );
    }
    const script = this.#options.script ?? join(import.meta.dirname, "supervise.sh");
    const account = this.#options.dropsPrivileges ? spec.account : undefined;
    await directory.write(spec, account && join(dirname(script), "drop-privileges.sh"));
    await directory.allow();
    const { firstMs, mostMs, resetMs } = this.#options.backOff ?? defaultBackOff;
    const stopMs = (spec.stopSeconds ?? defaultStopSeconds) * 1000;
    const times = [stopMs, firstMs, mostMs, resetMs];
    await (this.#options.start ?? startDetached)({
      unit: directory.unit,
      argv: ["/bin/sh", script, directory.path, specHash(spec), ...times.map(String)],
      stopSeconds: (stopMs + stopMarginMs) / 1000,
      ...(account && {
        sandbox: {
          writable: await writableDirectories(account, this.#options.directory),
          needsDevices: account.store !== null,
        },
      }),
    });
    const hasStarted = await pollUntil(
      async () => (await isAlive(await directory.supervisor())) || undefined,
      {
        deadlineMs: startDeadlineMs,
        intervalMs: 5,
      },
    );
    if (hasStarted) return;
    throw new MicrocephError("PROGRAM_FAILED", `the supervisor of ${directory.unit} did not start`, {
      data: { unit: directory.unit, log: join(directory.path, "log") },
    });
  }

  async #stop(directory: UnitDirectory): Promise<void> {
    await directory.forbid();
    const stopMs = ((await directory.spec())?.stopSeconds ?? defaultStopSeconds) * 1000;
    // SIGTERM is repeated every second. The supervisor is a shell script, which misses a signal that arrives after it
    // has checked for a stop request but before it calls `wait`.
    await endProcess(await directory.supervisor(), stopMs + stopMarginMs, 1000);
    // The program is ended separately, because it keeps running if its supervisor was killed. The program gets only one
    // SIGTERM, because some Ceph daemons mishandle a second one.
    await endProcess(await directory.child(), stopMs, stopMs);
  }

  async #status(directory: UnitDirectory): Promise<UnitStatus> {
    const written = await directory.status();
    const supervisor = await directory.supervisor();
    const child = await directory.child();
    const supervised = await isAlive(supervisor);
    const running = await isAlive(child);
    const stopped = !running && (written?.state === "stopped" || (await directory.forbidden()));
    return {
      unit: directory.unit,
      state: supervised ? (written?.state ?? "starting") : stopped ? "stopped" : "unsupervised",
      pid: running && child ? child.pid : null,
      supervisorPid: supervised && supervisor ? supervisor.pid : null,
      restarts: written?.restarts ?? 0,
      lastExit: written?.lastExit ?? null,
      reason: supervised || stopped ? (written?.reason ?? "") : "its supervisor exited unexpectedly",
      since: (written?.since ?? 0) * 1000,
    };
  }

  #directory(unit: string): UnitDirectory {
    return new UnitDirectory(this.#options.directory, unit);
  }

  /** Serialises the operations on each unit. */
  async #oneAtATime<T>(unit: string, act: (directory: UnitDirectory) => Promise<T>): Promise<T> {
    const directory = this.#directory(unit);
    const before = this.#queues.get(unit) ?? Promise.resolve();
    const run = before.then(() => act(directory));
    const settled = run.catch(() => undefined);
    this.#queues.set(unit, settled);
    try {
      return await run;
    } finally {
      if (this.#queues.get(unit) === settled) this.#queues.delete(unit);
      void this.#report(unit);
    }
  }

  async #repairAll(): Promise<void> {
    for (const unit of [...this.#desired]) {
      if (await isAlive(await this.#directory(unit).supervisor())) continue;
      await this.#oneAtATime(unit, async (directory) => {
        const spec = await directory.spec();
        if (!this.#desired.has(unit) || !spec || (await isAlive(await directory.supervisor()))) return;
        this.#log.warn(
          { unit },
          "the process that supervises a daemon has exited; starting that process again",
        );
        await this.#start(directory, spec);
      }).catch((error: unknown) =>
        this.#log.error({ unit, err: error }, "could not start the process that supervises a daemon"),
      );
    }
  }

  #watch(unit: string): void {
    if (this.#watchers.has(unit) || !this.#wasOpened) return;
    try {
      const watcher = watch(this.#directory(unit).path, { persistent: false }, (_event, name) => {
        if (name === "status" || name === "child") void this.#report(unit);
      });
      watcher.on("error", () => {
        watcher.close();
        this.#watchers.delete(unit);
      });
      this.#watchers.set(unit, watcher);
    } catch (error) {
      this.#log.warn({ unit, err: error }, "could not watch a daemon's status directory for changes");
    }
  }

  /** Notifies the listeners if a unit's status has changed since the last notification. */
  async #report(unit: string): Promise<void> {
    if (this.#listeners.size === 0) return;
    const status = await this.status(unit).catch(() => undefined);
    if (!status) return;
    const text = JSON.stringify(status);
    if (this.#lastSeen.get(unit) === text) return;
    this.#lastSeen.set(unit, text);
    for (const listener of this.#listeners) listener(status);
  }
}

/**
 * Sends SIGTERM, repeats it every `againMs`, and sends SIGKILL after the deadline. Returns when the process has
 * exited.
 */
async function endProcess(
  record: ProcessRecord | undefined,
  deadlineMs: number,
  againMs: number,
): Promise<void> {
  if (!record) return;
  const begin = performance.now();
  let nextSignal = 0;
  while (await isAlive(record)) {
    const waited = performance.now() - begin;
    if (waited >= nextSignal) {
      nextSignal = waited + againMs;
      signalProcess(record.pid, waited >= deadlineMs ? "SIGKILL" : "SIGTERM");
    }
    await delay(Math.min(200, 10 + waited / 10));
  }
}
