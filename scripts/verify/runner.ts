import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { LabError } from "../lab/lab-error.ts";
import { type HeldLock, takeLock } from "../lab/lab-lock.ts";
import { cleanUp } from "./clean-up.ts";
import { failedTests } from "./failures.ts";
import { noFingerprint, outcomeOf, type Result, type Standing, standingOf } from "./results.ts";
import { FileRun } from "./run-file.ts";
import { type Machine, nextFile } from "./schedule.ts";
import { resultText } from "./status.ts";
import type { ResultStore } from "./store.ts";
import { ciName, type TestFile } from "./suite.ts";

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
  /** Lists the test files as they are now. */
  readonly files: () => readonly TestFile[];
  /** Returns undefined to leave a test its default seeds. */
  readonly newSeed: () => number | undefined;
  readonly print: (line: string) => void;
  /** Stops the running files, which then get no result. */
  readonly signal: AbortSignal;
}

const pollIntervalMs = 5000;

/** Runs a queue of test files, and stores each result as soon as it is known. No file is retried. */
export class Runner {
  readonly #options: RunnerOptions;
  readonly #deps: RunnerDeps;
  readonly #runs: string;
  readonly #running = new Map<Standing, Promise<void>>();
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
  }

  /** Reads the checkout again, because it may be edited during a run of several hours. */
  #current(path: string): TestFile | undefined {
    return this.#deps.files().find((file) => file.path === path);
  }

  /** A file keeps the seed with which it has failed, because a pass with another seed would prove nothing. */
  #seedFor({ file, openFailure }: Standing): number | undefined {
    if (openFailure !== undefined) return openFailure.seed;
    return file.seedVariables.length > 0 ? this.#deps.newSeed() : undefined;
  }

  async #runFile(queued: Standing): Promise<void> {
    const { store, print, signal } = this.#deps;
    const file = this.#current(queued.file.path);
    if (file === undefined) return;
    const commit = this.#deps.commit();
    await using run = new FileRun(this.#runs);
    const before = standingOf(file, store.read());
    const seed = this.#seedFor(before);
    const seeds = seed === undefined ? [] : file.seedVariables.map((name) => [name, String(seed)] as const);
    print([`  started ${file.name.padEnd(26)}`, ...seeds.map((one) => one.join("=")), run.output].join(" "));
    const environment = { ...file.environment, ...Object.fromEntries(seeds) };
    const { exitCode, ...times } = await run.run(file.command, this.#options.checkout, signal, environment);
    const output = readFileSync(run.output, "utf8");
    const outcome = outcomeOf(exitCode, output, before, commit);
    const isUnchanged = this.#current(file.path)?.fingerprint === file.fingerprint;
    const fingerprint = isUnchanged ? file.fingerprint : noFingerprint;
    const endedAt = new Date().toISOString();
    const result: Result = {
      name: file.name,
      outcome,
      fingerprint,
      commit,
      endedAt,
      ...times,
      ...(seed !== undefined && { seed }),
    };
    if (outcome === "failed" || outcome === "skipped") result.log = store.keepLog(run.output, result);
    store.add([result]);
    if (outcome === "failed" && file.name !== ciName)
      store.addFailures(failedTests(output, file.path).map((test) => ({ test, commit, at: endedAt })));
    this.#latest.set(file.name, result);
    print(resultText(result, Date.now()));
    if (!isUnchanged)
      print("          The code changed during the run, so this result does not count for the current code.");
  }
}
