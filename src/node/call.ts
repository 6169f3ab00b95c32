import type { InputOf, ReplyOf } from "../api/contract/endpoint.ts";
import type { Job } from "../api/contract/jobs.ts";
import type { RequestContext } from "../api/handlers.ts";
import type { CephCommands } from "../ceph/command/commands.ts";
import type { Json } from "../ids/json.ts";
import type { JobKind } from "./define-job.ts";
import type { JobRecord, Jobs } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { NodeContext } from "./node-context.ts";
import { commandsOf, runtimeOf } from "./runtime-of.ts";
import { withoutSecret } from "./secret-options.ts";

/** One request, with what its handler needs to answer it. */
export class Call implements RequestContext {
  readonly daemon: NodeContext;
  readonly deadlineMs: number;
  readonly signal: AbortSignal;

  constructor(daemon: NodeContext, { deadlineMs, signal }: RequestContext) {
    this.daemon = daemon;
    this.deadlineMs = deadlineMs;
    this.signal = signal;
  }

  /** What runs on a member. Throws NOT_INITIALIZED on any other node. */
  get cluster(): MemberContext {
    return runtimeOf(this.daemon);
  }

  /** Throws NOT_INITIALIZED while this node knows no Ceph. */
  get ceph(): CephCommands {
    return commandsOf(this.cluster);
  }

  /** Begin a job of this node. Throws NOT_INITIALIZED where it takes a member and this node is none. */
  readonly start = <Input>(job: JobKind<Input>, request: Input): Job =>
    publicJob(this.#jobsFor(job).start(job.kind, request as Json));

  /** The job that runs and was asked for the same, else a new one. */
  readonly join = <Input>(job: JobKind<Input>, request: Input): Job =>
    publicJob(this.#jobsFor(job).join(job.kind, request as Json));

  #jobsFor({ needs }: JobKind<never>): Jobs {
    // The caller may have been told meanwhile that its request failed.
    this.signal.throwIfAborted();
    if (needs !== "node") runtimeOf(this.daemon);
    return this.daemon.jobs;
  }
}

/** Handlers of some endpoints of the contract. Throw a MicrocephError for a coded refusal. */
export type HandlersOf<Endpoints> = {
  readonly [Name in keyof Endpoints]: (
    input: InputOf<Endpoints[Name]>,
    call: Call,
  ) => ReplyOf<Endpoints[Name]> | Promise<ReplyOf<Endpoints[Name]>>;
};

/** A job as callers see it: without what it was asked for, which may be secret, and without its memory. */
export function publicJob(job: JobRecord): Job {
  const { id, kind, state, progress, step, result, error, createdAt, updatedAt } = job;
  return { id, kind, state, progress, step, result: withoutSecret(result), error, createdAt, updatedAt };
}
