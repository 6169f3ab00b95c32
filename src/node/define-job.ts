import { z } from "zod";
import type { Draft, Shape } from "#api/contract/shape.ts";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { untilCephAnswers } from "./ceph-wait.ts";
import type { JobTools, JobTopic } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { NodeContext } from "./node-context.ts";
import { commandsOf, runtimeOf } from "./runtime-of.ts";

/** The context that a job receives, for each value of `needs`. */
interface Work {
  readonly node: Omit<JobTools, "memory" | "remember"> & {
    /** Whether an earlier run has stored any progress, even progress that the job's schema does not accept. */
    readonly isResumed: boolean;
    readonly daemon: NodeContext;
    /** Registers a step that runs before the job succeeds or fails. The step must not throw, and a crash skips it. */
    atEnd(step: () => Promise<void>): void;
  };
  readonly member: Work["node"] & { readonly cluster: MemberContext };
  readonly ceph: Work["member"] & { readonly ceph: CephCommands };
}
export type NodeWork = Work["node"];
export type MemberWork = Work["member"];
export type CephWork = Work["ceph"];

/** A job's saved progress. A helper that shares it with other code has `Stored` unknown, and parses its own part. */
export interface Remembers<Memory, Stored = Memory> {
  /** What an earlier run has stored; null if that is nothing, or does not match the schema. */
  readonly memory: Stored | null;
  /** Stores the job's progress durably. Call it before acting on that progress. */
  readonly remember: (memory: Memory) => void;
}

/** The memory of a job that only needs `isResumed`. */
export const begunMemory = z.object({ begun: z.literal(true) });

interface Definition<Request extends z.ZodType, Result extends z.ZodType, Memory, Needs extends keyof Work> {
  /** The name under which the job is stored and shown in the API. */
  readonly kind: string;
  /** The schema of the stored request. It must also accept the requests of jobs that earlier releases started. */
  readonly request: Request;
  /** The schema of the result. It only gives the type, so that it can never fail a job whose work is done. */
  readonly result: Result;
  /** The schema of the saved progress. It must also accept what earlier releases stored. */
  readonly memory?: z.ZodType<Memory>;
  /**
   * `node`: the job runs on any node. `member`: it runs only on a member. `ceph`: it runs on a member, and
   * first waits for the monitors, also when it resumes after a crash.
   */
  readonly needs: Needs;
  /** Set if the job checks `isCancelled` at every point where it can stop safely. */
  readonly cancellable?: true;
  /**
   * An unattended failure becomes the incident JOB_FAILED, unless the topic is null. Use null if the feature has a
   * condition of its own for it, or if the job is a step of another job or changes nothing. The default is `{}`.
   */
  readonly topic?: null | ((request: Draft<Request>) => JobTopic | null);
  /** Runs the job and returns its result. After a crash it runs again from the start, with its stored `memory`. */
  readonly run: (
    request: Shape<Request>,
    work: Work[Needs] & Remembers<NoInfer<Memory>>,
  ) => Promise<Shape<Result>>;
}

/** One kind of job, which is started through `Call`. `Input` is the type of its request. */
export interface JobKind<Input, Result = unknown> {
  readonly kind: string;
  readonly cancellable: boolean;
  readonly needs: keyof Work;
  /** What a stored job must match to be resumed. */
  readonly schemas: { readonly request: z.ZodType; readonly memory: z.ZodType | undefined };
  readonly topicOf: (request: Input) => JobTopic | undefined;
  /** Runs a job of this kind, continuing from its stored `memory`. */
  run(daemon: NodeContext, request: Json, tools: JobTools): Promise<Result>;
}

export function defineJob<
  Request extends z.ZodType,
  Result extends z.ZodType,
  Needs extends keyof Work,
  Memory = never,
>(definition: Definition<Request, Result, Memory, Needs>): JobKind<Draft<Request>, Shape<Result>> {
  const { kind, request: schema, needs, topic = () => ({}) } = definition;
  return {
    kind,
    cancellable: definition.cancellable ?? false,
    needs,
    schemas: { request: schema, memory: definition.memory },
    topicOf: (request) => topic?.(request) ?? undefined,
    async run(daemon, request, tools) {
      const { data, error } = schema.safeParse(request);
      if (error !== undefined) {
        const why = z.prettifyError(error);
        throw new MicrocephError("INTERNAL", `the request of this job cannot be read: ${why}`, {
          cause: error,
        });
      }
      // If the job is resuming after a crash, this node's components may still be starting.
      await daemon.settled();
      const lastSteps: (() => Promise<void>)[] = [];
      const isResumed = tools.memory !== null;
      const progress: Remembers<Memory> = {
        memory: isResumed ? (definition.memory?.safeParse(tools.memory).data ?? null) : null,
        remember: (memory) => tools.remember(memory as Json),
      };
      const work = await workFor(needs, {
        ...tools,
        isResumed,
        daemon,
        atEnd: (step) => lastSteps.unshift(step),
      });
      try {
        return await definition.run(data as Shape<Request>, { ...(work as Work[Needs]), ...progress });
      } finally {
        for (const step of lastSteps) await step();
      }
    },
  };
}

async function workFor(needs: keyof Work, work: NodeWork): Promise<Work[keyof Work]> {
  if (needs === "node") return work;
  const cluster = runtimeOf(work.daemon);
  if (needs === "member") return { ...work, cluster };
  await untilCephAnswers(cluster, work);
  return { ...work, cluster, ceph: commandsOf(cluster) };
}
