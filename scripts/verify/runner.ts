import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { LabError } from "../lab/lab-error.ts";
import { type HeldLock, takeLock } from "../lab/lab-lock.ts";
import { readSources } from "./checkout.ts";
import { cleanUp } from "./clean-up.ts";
import { noFingerprint, outcomeOf, type Result, type Standing, standingOf } from "./results.ts";
import { FileRun } from "./run-file.ts";
import { type Machine, nextFile } from "./schedule.ts";
import { resultText } from "./status.ts";
import type { ResultStore } from "./store.ts";
import { suiteOf, type TestFile } from "./suite.ts";

export interface RunnerOptions {
  readonly checkout: string;
  readonly minutes: number;
  readonly labs: number;
  readonly secondsBetweenStarts: number;
}

export interface RunnerDeps {
  readonly store: ResultStore;
  readonly machine: () => Machine;
  readonly commit: () => string;
  readonly print: (line: string) => void;
  /** Stops the running files, which then get no result. */
  readonly signal: AbortSignal;
}

const pollIntervalMs = 5000;

/** Runs a queue of test files, and stores each result as soon as it is known. */
export class Runner {
  readonly #options: RunnerOptions;
  readonly #deps: RunnerDeps;
  readonly #runs: string;
  readonly #running = new Map<Standing, Promise<void>>();
  /** The files that have run at the same time as another file. */
  readonly #accompanied = new Set<Standing>();
  readonly #latest = new Map<string, Result>();
  readonly #errors: unknown[] = [];
  #queue: Standing[] = [];

  constructor(options: RunnerOptions, deps: RunnerDeps) {
    this.#options = options;
    this.#deps = deps;
    const place = createHash("sha256").update(options.checkout).digest("hex").slice(0, 8);
    this.#runs = join(deps.store.directory, "running", place);
  }

  /** Returns the last result of each file that has ended. Throws LOCK_TIMEOUT if this checkout is being verified. */
  async run(queue: readonly Standing[]): Promise<Result[]> {
    const deadline = performance.now() + this.#options.minutes * 60_000;
    const lock = await this.#lock();
    try {
      for (const entry of readdirSync(this.#runs, { withFileTypes: true }))
        if (entry.isDirectory()) await cleanUp(join(this.#runs, entry.name));
      this.#queue = [...queue];
      await this.#schedule(deadline);
    } finally {
      await Promise.all(this.#running.values());
      lock.release();
    }
    if (this.#errors.length > 0) throw this.#errors[0];
    return [...this.#latest.values()];
  }

  async #lock(): Promise<HeldLock> {
    mkdirSync(this.#runs, { recursive: true });
    try {
      return await takeLock(`${this.#runs}.lock`, 1);
    } catch (error) {
      if (!(error instanceof LabError && error.code === "LOCK_TIMEOUT")) throw error;
      throw new LabError("LOCK_TIMEOUT", "another run is verifying this checkout; wait for it, or stop it");
    }
  }

  async #schedule(deadline: number): Promise<void> {
    let lastStart = 0;
    while (!this.#deps.signal.aborted && this.#errors.length === 0) {
      const next = nextFile({
        queue: this.#queue,
        running: [...this.#running.keys()],
        secondsLeft: (deadline - performance.now()) / 1000,
        isStarting: performance.now() - lastStart < this.#options.secondsBetweenStarts * 1000,
        labs: this.#options.labs,
        machine: this.#deps.machine(),
      });
      if (next !== undefined) {
        this.#start(next);
        lastStart = performance.now();
      } else if (this.#running.size === 0) return;
      else await Promise.race([...this.#running.values(), delay(pollIntervalMs, undefined, { ref: false })]);
    }
  }

  #start(next: Standing): void {
    this.#queue = this.#queue.filter((one) => one !== next);
    const ended = this.#runFile(next)
      .catch((error: unknown) => {
        if (error !== this.#deps.signal.reason) this.#errors.push(error);
      })
      .finally(() => this.#running.delete(next));
    this.#running.set(next, ended);
    if (this.#running.size > 1) for (const one of this.#running.keys()) this.#accompanied.add(one);
  }

  /** Reads the checkout again, because it may be edited during a run of several hours. */
  #current(path: string): TestFile | undefined {
    return suiteOf(readSources(this.#options.checkout)).find((file) => file.path === path);
  }

  async #runFile(queued: Standing): Promise<void> {
    const { checkout } = this.#options;
    const { store, print, signal } = this.#deps;
    const file = this.#current(queued.file.path);
    if (file === undefined) return;
    const commit = this.#deps.commit();
    await using run = new FileRun(this.#runs);
    print(`  started ${file.name.padEnd(26)} ${run.output}`);
    const { exitCode, ...times } = await run.run(file.command, checkout, signal);
    const outcome = outcomeOf(exitCode, readFileSync(run.output, "utf8"), standingOf(file, store.read()));
    const isUnchanged = this.#current(file.path)?.fingerprint === file.fingerprint;
    const fingerprint = isUnchanged ? file.fingerprint : noFingerprint;
    const endedAt = new Date().toISOString();
    const result: Result = { name: file.name, outcome, fingerprint, commit, endedAt, ...times };
    if (outcome === "failed" || outcome === "skipped") result.log = store.keepLog(run.output, result);
    store.add([result]);
    this.#latest.set(file.name, result);
    print(resultText(result, Date.now()));
    if (!isUnchanged) print("          The code changed during the run, so this result does not count.");
    if (outcome === "failed" && this.#accompanied.has(queued)) {
      print("          Another file ran at the same time, so this file will run again alone.");
      this.#queue.unshift({ file, result, isCurrent: isUnchanged });
    }
  }
}
