import { z } from "zod";
import type { DeepReadonly, Draft, Shape } from "../api/contract/shape.ts";
import type { CephCommands } from "../ceph/command/commands.ts";
import { MicrocephError } from "../errors/microceph-error.ts";
import type { Json } from "../ids/json.ts";
import { untilCephAnswers } from "./ceph-wait.ts";
import type { JobTools } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { NodeContext } from "./node-context.ts";
import { commandsOf, runtimeOf } from "./runtime-of.ts";

/** What a job works with, by what it needs. */
interface Work {
  readonly node: JobTools & { readonly daemon: NodeContext };
  readonly member: Work["node"] & { readonly cluster: MemberContext };
  readonly ceph: Work["member"] & { readonly ceph: CephCommands };
}
export type NodeWork = Work["node"];
export type MemberWork = Work["member"];
export type CephWork = Work["ceph"];

interface Definition<Request extends z.ZodType, Needs extends keyof Work> {
  /** Under this name it is on disk, and callers see it. */
  readonly kind: string;
  /** What it is asked for, as it is kept: what earlier releases have begun is read by it, too. */
  readonly request: Request;
  /** `node`: it runs on any. `member`: only on a member. `ceph`: there, once the monitors answer, also after a crash. */
  readonly needs: Needs;
  /** It asks `isCancelled` wherever it may stop. */
  readonly cancellable?: true;
  /** Runs again from the start after a crash, with its memory; what it returns is the job's result. */
  readonly run: (request: Shape<Request>, work: Work[Needs]) => Promise<unknown>;
}

/** One kind of job; `Input` is what a caller has to say. Only a `Call` begins one. */
export interface JobKind<Input> {
  readonly kind: string;
  readonly cancellable: boolean;
  readonly needs: keyof Work;
  /** Never there: by its type `Call` knows what the job takes. */
  readonly takes?: (request: Input) => void;
  /** Carry one out, from where its memory says. */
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
      // Taken up again after a crash, this node's parts may be starting still.
      await daemon.settled();
      const work = await workFor(needs, daemon, tools);
      return (await definition.run(data as DeepReadonly<z.output<Request>>, work as Work[Needs])) as Json;
    },
  };
}

async function workFor(needs: keyof Work, daemon: NodeContext, tools: JobTools): Promise<Work[keyof Work]> {
  if (needs === "node") return { ...tools, daemon };
  const cluster = runtimeOf(daemon);
  if (needs === "member") return { ...tools, daemon, cluster };
  await untilCephAnswers(cluster, tools);
  return { ...tools, daemon, cluster, ceph: commandsOf(cluster) };
}
