import type { InputOf, ReplyOf } from "#api/contract/endpoint.ts";
import type { Job } from "#api/contract/jobs.ts";
import type { RequestContext } from "#api/handlers.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import type { Json } from "#ids/json.ts";
import type { JobKind } from "./define-job.ts";
import type { JobRecord, Jobs } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { NodeContext } from "./node-context.ts";
import { commandsOf, runtimeOf } from "./runtime-of.ts";
import { withoutSecret } from "./secret-options.ts";

/** One API request, with the context that its handler needs. */
export class Call implements RequestContext {
  readonly daemon: NodeContext;
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
  readonly isRemote: boolean;
  readonly #jobKey: string | undefined;

  constructor(daemon: NodeContext, { deadlineMs, signal, jobKey, isRemote = false }: RequestContext) {
    this.isRemote = isRemote;
    this.#jobKey = jobKey;
    this.daemon = daemon;
    this.deadlineMs = deadlineMs;
    this.signal = signal;
  }

  /** The components that run on a member. Throws NOT_INITIALIZED if this node is not a member. */
  get cluster(): MemberContext {
    return runtimeOf(this.daemon);
  }

  /** Throws NOT_INITIALIZED until this node has received Ceph's configuration. */
  get ceph(): CephCommands {
    return commandsOf(this.cluster);
  }

  /** Starts a job on this node. Throws NOT_INITIALIZED if the job needs a member and this node is not a member. */
  readonly start = <Input, Result>(job: JobKind<Input, Result>, request: Input): Job<Result> =>
    publicJobOf(job, this.#jobsFor(job).start(job.kind, request as Json, job.topicOf(request), this.#jobKey));

  /** Returns the running job that has the same request, or starts a new job if there is none. */
  readonly join = <Input, Result>(job: JobKind<Input, Result>, request: Input): Job<Result> =>
    publicJobOf(job, this.#jobsFor(job).join(job.kind, request as Json, job.topicOf(request), this.#jobKey));

  #jobsFor({ needs }: JobKind<never>): Jobs {
    // No job may start for an aborted request, because the caller has already received an error.
    this.signal.throwIfAborted();
    if (needs !== "node") runtimeOf(this.daemon);
    return this.daemon.jobs;
  }
}

/** The handlers of a set of endpoints. A handler throws a MicrocephError to refuse a request with an error code. */
export type HandlersOf<Endpoints> = {
  readonly [Name in keyof Endpoints]: (
    input: InputOf<Endpoints[Name]>,
    call: Call,
  ) => ReplyOf<Endpoints[Name]> | Promise<ReplyOf<Endpoints[Name]>>;
};

/** A job as the API returns it: without its request, which may contain secrets, and without its stored progress. */
export function publicJob(job: JobRecord): Job {
  const { id, kind, state, progress, step, result, error, createdAt, updatedAt } = job;
  const code = state === "running" && job.stepCode !== undefined && { stepCode: job.stepCode };
  return {
    id,
    kind,
    state,
    progress,
    step,
    ...code,
    result: withoutSecret(result),
    error,
    createdAt,
    updatedAt,
  };
}

/** Like `publicJob`, for a record of the given kind. */
export function publicJobOf<Result>(_kind: JobKind<never, Result>, job: JobRecord): Job<Result> {
  return publicJob(job) as Job<Result>;
}
