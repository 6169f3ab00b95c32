import type { FastifyReply, FastifyRequest } from "fastify";
import { fieldsOf, type Json } from "#ids/json.ts";
import { jobError } from "./client.ts";
import type { Job } from "./contract/jobs.ts";
import { forwardedHeader, type Handlers, type RequestContext } from "./handlers.ts";
import { busyMemberSeconds, longestWaitSeconds } from "./route.ts";

/** The timeout of one long poll for the end of a job. */
export const jobPollSeconds = 25;

/**
 * Whether the caller wants to hear of a job once it has ended, as MicroCeph answers: its clients take any answer for the
 * outcome. They all name themselves, as programs in Go and Python, and curl, do; ours do not, and neither does a member
 * that hands a request on. `Prefer: respond-async` (RFC 7240) has the job at once.
 */
export function wantsOutcome({ headers }: Pick<FastifyRequest, "headers">): boolean {
  if (headers["user-agent"] === undefined || headers[forwardedHeader] !== undefined) return false;
  return !/\brespond-async\b/i.test(String(headers.prefer ?? ""));
}

/**
 * Milliseconds that the caller gives another member: as `Prefer: wait` says (RFC 7240), or some seconds where it waits for
 * the outcome of a change anyway. Who gives up early cannot know whether the change was begun.
 */
export function patienceMs(request: Pick<FastifyRequest, "headers" | "method">): number {
  const [, said] = /\bwait=(\d+)/i.exec(String(request.headers.prefer ?? "")) ?? [];
  const usual = request.method !== "GET" && wantsOutcome(request) ? busyMemberSeconds : 0;
  return Math.min(Number(said ?? usual), longestWaitSeconds) * 1000;
}

/** The job once it has ended, with what it made beside its own fields. Throws its error when it failed. */
export async function outcome(started: Job, wait: (id: string) => Promise<Job>): Promise<Job> {
  let job = started;
  while (job.state === "running") job = await wait(job.id);
  if (job.state === "failure") throw jobError(job);
  return { ...fieldsOf(job.result as Json), ...job };
}

/** As `outcome`, of a job of this node, until the caller leaves; the job goes on. */
export function ownOutcome(
  started: Job,
  handlers: Pick<Handlers, "waitForJob">,
  context: RequestContext,
): Promise<Job> {
  return outcome(started, async (id) => {
    context.signal.throwIfAborted();
    return handlers.waitForJob({ id, timeout: jobPollSeconds }, context);
  });
}

/** Aborted when the caller leaves. */
export function callerOf(answer: FastifyReply): AbortSignal {
  const leaving = new AbortController();
  answer.raw.once("close", () => leaving.abort());
  return leaving.signal;
}
