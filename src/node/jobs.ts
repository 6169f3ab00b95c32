import { randomUUID } from "node:crypto";
import type { Logger } from "pino";
import type { Job } from "../api/contract/jobs.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../errors/microceph-error.ts";
import type { Json } from "../ids/json.ts";

/** One long operation of this node: recorded at each step, resumed after a crash. */
export interface JobRecord extends Job {
  readonly request: Json;
  /** Kind-specific durable memory of the runner: chosen ids, finished parts. */
  readonly memory: Json;
  readonly result: Json;
}

export interface JobTools {
  /** The job's own. */
  readonly id: string;
  readonly signal: AbortSignal;
  readonly memory: Json;
  /** Record durable memory before acting on it. */
  remember(memory: Json): void;
  report(progress: number, step: string): void;
  /** Whether somebody cancelled it. A job that can be cancelled asks wherever it may stop. */
  readonly isCancelled?: () => boolean;
}

/** Carries out one kind of job; runs again from the start after a crash, with its memory. */
export type JobRunner = (request: Json, tools: JobTools) => Promise<Json>;

/** What jobs need of the local store. */
export interface JobStore {
  get(key: string): Json | undefined;
  put(key: string, value: Json): void;
  delete(key: string): void;
  list(prefix: string): [string, Json][];
}

export interface JobsDeps {
  readonly store: JobStore;
  readonly runners: Readonly<Record<string, JobRunner>>;
  /** Kinds whose runners heed `isCancelled`. */
  readonly cancellable?: readonly string[];
  readonly now: () => number;
  readonly log: Logger;
  readonly onChange: (job: JobRecord) => void;
}

const prefix = "job/";
const cancelPrefix = "cancelled-job/";
const maxFinishedJobs = 100;

/** The node's jobs: durable records, one runner per kind. */
export class Jobs {
  readonly #deps: JobsDeps;
  readonly #running = new Map<string, { readonly done: Promise<void>; readonly stop: AbortController }>();
  /** What this run of the daemon alone knows: how far a job is, and ends that could not be written. */
  readonly #latest = new Map<string, JobRecord>();
  #stopped = false;

  constructor(deps: JobsDeps) {
    this.#deps = deps;
  }

  /** Take up every job that an earlier run of the daemon left unfinished. */
  resume(): void {
    for (const job of this.list()) if (job.state === "running") this.#launch(job);
  }

  start(kind: string, request: Json): JobRecord {
    const at = new Date(this.#deps.now()).toISOString();
    const job: JobRecord = {
      id: randomUUID(),
      kind,
      request,
      state: "running",
      progress: 0,
      step: "starting",
      memory: null,
      result: null,
      error: null,
      createdAt: at,
      updatedAt: at,
    };
    this.#save(job);
    this.#forgetOld();
    this.#launch(job);
    return job;
  }

  /** The one that runs and was asked for the same, else a new one: whoever lost the first answer asks again. */
  join(kind: string, request: Json): JobRecord {
    const serialized = JSON.stringify(request);
    const same = this.list().find(
      (job) => job.state === "running" && job.kind === kind && JSON.stringify(job.request) === serialized,
    );
    return same ?? this.start(kind, request);
  }

  /** Ask a job to stop where that is safe, also after a crash. One that has ended stays as it is. Throws NOT_CANCELLABLE. */
  cancel({ id, kind, state }: JobRecord): void {
    if (state !== "running") return;
    if (!this.#deps.cancellable?.includes(kind)) {
      throw new MicrocephError(
        "NOT_CANCELLABLE",
        `a job of the kind ${kind} cannot be cancelled while it is running`,
      );
    }
    this.#deps.store.put(cancelPrefix + id, true);
  }

  get(id: string): JobRecord | undefined {
    return this.#latest.get(id) ?? (this.#deps.store.get(prefix + id) as unknown as JobRecord | undefined);
  }

  list(): JobRecord[] {
    return this.#deps.store
      .list(prefix)
      .map(([, value]) => value as unknown as JobRecord)
      .map((job) => this.#latest.get(job.id) ?? job)
      .sort((a, b) => Number(a.createdAt > b.createdAt) - Number(a.createdAt < b.createdAt));
  }

  /** The job when it ended, or as it is after the time. */
  async wait(id: string, timeoutMs: number): Promise<JobRecord | undefined> {
    const running = this.#running.get(id);
    if (running) {
      const { promise: timeout, resolve } = Promise.withResolvers<void>();
      const timer = setTimeout(resolve, timeoutMs);
      await Promise.race([running.done, timeout]);
      clearTimeout(timer);
    }
    return this.get(id);
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    for (const { stop } of this.#running.values()) stop.abort();
    await Promise.allSettled([...this.#running.values()].map(({ done }) => done));
  }

  #launch(job: JobRecord): void {
    const stop = new AbortController();
    const done = this.#run(job, stop.signal).finally(() => this.#running.delete(job.id));
    this.#running.set(job.id, { done, stop });
    // Begun while the daemon stops: for the next run.
    if (this.#stopped) stop.abort();
  }

  async #run(job: JobRecord, signal: AbortSignal): Promise<void> {
    let current = job;
    const change = (to: Partial<JobRecord>): void => {
      current = { ...current, ...to, updatedAt: new Date(this.#deps.now()).toISOString() };
    };
    const update = (to: Partial<JobRecord>): void => {
      change(to);
      this.#save(current);
      this.#latest.delete(job.id);
      this.#deps.onChange(current);
    };
    const runner = this.#deps.runners[job.kind];
    try {
      if (!runner) throw new Error(`no runner for jobs of kind ${job.kind}`);
      const result = await runner(job.request, {
        id: job.id,
        signal,
        memory: job.memory,
        isCancelled: () => this.#deps.store.get(cancelPrefix + job.id) === true,
        remember: (memory) => update({ memory }),
        // Nothing is resumed from it: it is not worth a write that waits for the disk.
        report: (progress, step) => {
          // Jobs look again at each event: two that told the same again and again would wake each other for ever.
          if (current.progress === progress && current.step === step) return;
          change({ progress, step });
          this.#latest.set(job.id, current);
          this.#deps.onChange(current);
        },
      });
      update({ state: "success", progress: 100, step: "done", result });
    } catch (error) {
      // A stopping daemon leaves the job as it is: the next run takes it up.
      if (this.#stopped) {
        this.#latest.delete(job.id);
        return;
      }
      const code = isMicrocephError(error) ? error.code : "INTERNAL";
      const hint = isMicrocephError(error) && error.hint !== undefined ? { hint: error.hint } : {};
      this.#deps.log.warn({ job: job.id, kind: job.kind, error: messageOf(error) }, "job failed");
      try {
        update({ state: "failure", step: "failed", error: { code, message: messageOf(error), ...hint } });
      } catch (unsaved) {
        // What is on disk stays as it was: the next run of the daemon takes the job up.
        this.#deps.log.error(
          { job: job.id, error: messageOf(unsaved) },
          "could not store the state of a job",
        );
        this.#latest.set(job.id, current);
      }
    }
  }

  #save(job: JobRecord): void {
    this.#deps.store.put(prefix + job.id, job as unknown as Json);
  }

  #forgetOld(): void {
    const ended = this.list().filter((job) => job.state !== "running");
    for (const job of ended.slice(0, Math.max(0, ended.length - maxFinishedJobs))) {
      this.#deps.store.delete(cancelPrefix + job.id);
      this.#deps.store.delete(prefix + job.id);
    }
  }
}
