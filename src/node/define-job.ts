import { z } from "zod";
import type { Draft, Shape } from "../api/contract/shape.ts";
import type { CephCommands } from "../ceph/command/commands.ts";
import { MicrocephError } from "../errors/microceph-error.ts";
import type { DeepReadonly, Json } from "../ids/json.ts";
import { untilCephAnswers } from "./ceph-wait.ts";
import type { JobTools } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { NodeContext } from "./node-context.ts";
import { commandsOf, runtimeOf } from "./runtime-of.ts";

/** The context that a job receives, for each value of `needs`. */
interface Work {
  readonly node: JobTools & {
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

interface Definition<Request extends z.ZodType, Needs extends keyof Work> {
  /** The name under which the job is stored and shown in the API. */
  readonly kind: string;
  /** The schema of the stored request. It must also accept the requests of jobs that earlier releases started. */
  readonly request: Request;
  /**
   * `node`: the job runs on any node. `member`: it runs only on a member. `ceph`: it runs on a member, and
   * first waits for the monitors, also when it resumes after a crash.
   */
  readonly needs: Needs;
  /** Set if the job checks `isCancelled` at every point where it can stop safely. */
  readonly cancellable?: true;
  /** Runs the job and returns its result. After a crash it runs again from the start, with its stored `memory`. */
  readonly run: (request: Shape<Request>, work: Work[Needs]) => Promise<unknown>;
}

/** One kind of job, which is started through `Call`. `Input` is the type of its request. */
export interface JobKind<Input> {
  readonly kind: string;
  readonly cancellable: boolean;
  readonly needs: keyof Work;
  /**
   * Exists only for type checking, and is never set. It lets the compiler check the request that is passed to `Call`.
   */
  readonly takes?: (request: Input) => void;
  /** Runs a job of this kind, continuing from its stored `memory`. */
  run(daemon: NodeContext, request: Json, tools: JobTools): Promise<Json>;
}

export function defineJob<Request extends z.ZodType, Needs extends keyof Work>(
  definition: Definition<Request, Needs>,
): JobKind<Draft<Request>> {
  const { kind, request: schema, needs } = definition;
  return {
    kind,
    cancellable: definition.cancellable ?? false,
    needs,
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
      const work = await workFor(needs, { ...tools, daemon, atEnd: (step) => lastSteps.unshift(step) });
      try {
        return (await definition.run(data as DeepReadonly<z.output<Request>>, work as Work[Needs])) as Json;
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
