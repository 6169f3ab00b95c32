import { randomUUID } from "node:crypto";
import type { Logger } from "pino";
import type { Job } from "#api/contract/jobs.ts";
import type { Outcome } from "#api/contract/outcome.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { logDetailsOf } from "#health/log-quote.ts";
import type { Json } from "#ids/json.ts";

/** One long operation of this node: recorded at each step, resumed after a crash. */
export interface JobRecord extends Job {
  readonly request: Json;
  /** The job's durable progress, such as chosen IDs and finished steps. Its format depends on the kind of job. */
  readonly memory: Json;
  readonly result: Json;
  /** Without a topic, a failure becomes no incident, because the code that started the job deals with it. */
  readonly topic?: JobTopic;
  /** Why the work has failed although the job has succeeded, as a refused disk does in MicroCeph. */
  readonly refusal?: { readonly code: string; readonly message: string };
  /** Whether a caller has received the job's failure, or has dismissed its incident. */
  readonly notice?: "received" | "dismissed";
}

/** What a job works on. Jobs with an empty topic are the same work if their requests are equal. */
export interface JobTopic {
  /** Identifies the work in the whole cluster. Members publish the last job of each key. */
  readonly key?: string;
  /** The identity of the thing that the job changes. */
  readonly subject?: string;
  /** Names the job in an incident, and contains no name of a user's file. */
  readonly title?: string;
  /** True if a repetition needs a key that the cluster does not store. */
  readonly needsKey?: boolean;
}

export interface JobTools {
  /** The ID of this job. */
  readonly id: string;
  readonly signal: AbortSignal;
  readonly memory: Json;
  /** Stores the job's progress durably. Call it before acting on that progress. */
  remember(memory: Json): void;
  report(progress: number, step: string, stepCode?: string): void;
  /** Whether the job was cancelled. A cancellable job checks this at every point where it can stop safely. */
  readonly isCancelled?: () => boolean;
}

/** Runs one kind of job. After a crash it runs again from the start, with the stored `memory`. */
export type JobRunner = (request: Json, tools: JobTools) => Promise<unknown>;

/** The part of the local store that jobs use. */
export interface JobStore {
  get(key: string): Json | undefined;
  put(key: string, value: Json): void;
  delete(key: string): void;
  list(prefix: string): [string, Json][];
}

export interface JobsDeps {
  readonly store: JobStore;
  readonly runners: Readonly<Record<string, JobRunner>>;
  /** The kinds of jobs whose runners check `isCancelled`. */
  readonly cancellable?: readonly string[];
  readonly outcomeOf?: (job: Job) => Outcome | undefined;
  readonly now: () => number;
  readonly log: Logger;
  /** Receives the end of each job, its first changes, and then one change for each tenth of its progress. */
  readonly onChange: (job: JobRecord) => void;
}

const prefix = "job/";
const cancelPrefix = "cancelled-job/";
const keyPrefix = "job-key/";
const maxFinishedJobs = 100;
/** Each announced change becomes a stored event on every member, so a job that runs for days must announce few. */
const announcedFirstChanges = 12;

/** Runs this node's jobs and stores their records durably. Each kind of job has one `JobRunner`. */
export class Jobs {
  readonly #deps: JobsDeps;
  readonly #running = new Map<string, { readonly done: Promise<void>; readonly stop: AbortController }>();
  /** Job states that exist only in memory: progress reports, and final states that could not be written to disk. */
  readonly #latest = new Map<string, JobRecord>();
  #stopped = false;

  constructor(deps: JobsDeps) {
    this.#deps = deps;
  }

  /** Resumes every job that an earlier run of the daemon left unfinished. */
  resume(): void {
    for (const job of this.list())
      if (job.state === "running" && !this.#running.has(job.id)) this.#launch(job);
  }

  /** The job that a request with this key has started or joined, also if that job has ended. */
  withKey(key: string): JobRecord | undefined {
    const id = this.#deps.store.get(keyPrefix + key);
    return typeof id === "string" ? this.get(id) : undefined;
  }

  start(kind: string, request: Json, topic?: JobTopic, key?: string): JobRecord {
    const started = key && this.withKey(key);
    if (started) return started;
    const at = new Date(this.#deps.now()).toISOString();
    const job: JobRecord = {
      id: randomUUID(),
      kind,
      request,
      ...(topic && { topic }),
      state: "running",
      progress: 0,
      step: "starting",
      memory: null,
      result: null,
      error: null,
      createdAt: at,
      updatedAt: at,
    };
    // The key is stored first, so that a crash cannot leave a job without its key.
    if (key) this.#deps.store.put(keyPrefix + key, job.id);
    this.#save(job);
    this.#forgetOld();
    this.#launch(job);
    return job;
  }

  /**
   * Returns the running job with the same kind and request, or starts a new job. A client that did not receive the
   * reply to its request can therefore safely send the request again.
   */
  join(kind: string, request: Json, topic?: JobTopic, key?: string): JobRecord {
    const serialized = JSON.stringify(request);
    const same = this.list().find(
      (job) => job.state === "running" && job.kind === kind && JSON.stringify(job.request) === serialized,
    );
    if (same && key) this.#deps.store.put(keyPrefix + key, same.id);
    return same ?? this.start(kind, request, topic, key);
  }

  /**
   * Requests that a job stop at its next safe point. The request survives a crash. For a job that has failed, it
   * dismisses the incident. Throws NOT_CANCELLABLE.
   */
  cancel(job: JobRecord): void {
    const { id, kind, state } = job;
    this.notice(job, "dismissed");
    if (state !== "running") return;
    if (!this.#deps.cancellable?.includes(kind)) {
      throw new MicrocephError(
        "NOT_CANCELLABLE",
        `a job of the kind ${kind} cannot be cancelled while it is running`,
      );
    }
    this.#deps.store.put(cancelPrefix + id, true);
  }

  notice(job: JobRecord, notice: "received" | "dismissed"): void {
    // A failure that could not be written to disk must not be stored now, because the job then resumes.
    const hasFailed = job.state === "failure" || job.refusal !== undefined;
    if (!hasFailed || job.notice === "dismissed" || this.#latest.has(job.id)) return;
    this.#save({ ...job, notice });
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

  /** Waits until the job ends or the timeout expires, and returns the job's state at that time. */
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
    // If the daemon is already stopping, abort the new job at once. The job stays stored, and resumes at the next
    // start.
    if (this.#stopped) stop.abort();
  }

  async #run(job: JobRecord, signal: AbortSignal): Promise<void> {
    let current = job;
    const change = (to: Partial<JobRecord>): void => {
      current = { ...current, ...to, updatedAt: new Date(this.#deps.now()).toISOString() };
    };
    let announced = 0;
    let announcedTenth = 0;
    const announce = (): void => {
      const tenth = Math.floor(current.progress / 10);
      if (current.state === "running" && announced >= announcedFirstChanges && tenth <= announcedTenth)
        return;
      announced += 1;
      announcedTenth = Math.max(announcedTenth, tenth);
      this.#deps.onChange(current);
    };
    const update = (to: Partial<JobRecord>): void => {
      change(to);
      this.#save(current);
      this.#latest.delete(job.id);
      announce();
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
        // Progress reports stay in memory. No job resumes from them, so they are not worth a synchronous write.
        report: (progress, step, stepCode) => {
          if (current.progress === progress && current.step === step) return;
          change({ progress, step, stepCode });
          this.#latest.set(job.id, current);
          announce();
        },
      });
      const ended = { state: "success", progress: 100, step: "done", result: result as Json } as const;
      const { kind, code = "INTERNAL", text = "" } = this.#deps.outcomeOf?.({ ...current, ...ended }) ?? {};
      update({ ...ended, ...(kind === "failed" && { refusal: { code, message: text } }) });
    } catch (error) {
      // When the daemon stops, the job stays `running` on disk, and the next run resumes it.
      if (this.#stopped) {
        this.#latest.delete(job.id);
        return;
      }
      const code = isMicrocephError(error) ? error.code : "INTERNAL";
      const advice = isMicrocephError(error) && error.ownAdvice;
      // The caller needs these details to continue. The details of other errors can be too large for a job's record.
      const all = isMicrocephError(error) ? error.data : {};
      const details = ["DATA_LOSS_UNCONFIRMED", "SHARE_EXPOSED"].includes(code)
        ? all
        : {
            ...logDetailsOf(all),
            ...(typeof all.field === "string" && { field: all.field }),
            ...(typeof all.quoted === "string" && { quoted: all.quoted }),
          };
      const data = Object.keys(details).length > 0 && { data: details };
      this.#deps.log.warn(
        { job: job.id, kind: job.kind, step: current.step, error: messageOf(error) },
        "job failed",
      );
      try {
        update({
          state: "failure",
          step: "failed",
          error: { code, message: messageOf(error), ...advice, ...data },
        });
      } catch (unsaved) {
        // The job is still `running` on disk, so the daemon's next run resumes it.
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
    // Nightly jobs must not displace a failure that nobody has seen, or the last job of a topic, such as an import.
    const groups = Map.groupBy(ended, ({ topic }) => topic && topic.key === undefined);
    for (const job of [...groups.values()].flatMap((jobs) => jobs.slice(0, -maxFinishedJobs))) {
      this.#deps.store.delete(cancelPrefix + job.id);
      this.#deps.store.delete(prefix + job.id);
    }
    for (const [key, id] of this.#deps.store.list(keyPrefix))
      if (this.get(String(id)) === undefined) this.#deps.store.delete(key);
  }
}
