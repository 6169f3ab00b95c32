import { randomUUID } from "node:crypto";
import { z } from "zod";
import { requestOf } from "#api/client.ts";
import type { DraftOf } from "#api/contract/endpoint.ts";
import type { Envelope } from "#api/contract/envelope.ts";
import { ownAdvice } from "#api/contract/shape.ts";
import { errorFromEnvelope } from "#api/envelopes.ts";
import type { ForwardRequest, RequestContext } from "#api/handlers.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type Endpoints, type RouteName, routes } from "#features/routes.ts";
import { logDetailsOf } from "#health/log-quote.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { untilAnswered } from "#process/until-answered.ts";
import type { CallsMembers, KnowsMembers } from "./member/member-roles.ts";

const startedSchema = z.object({ id: z.string() });
const jobSchema = z.object({
  state: z.string(),
  step: z.string().default(""),
  progress: z.number().default(0),
  error: z
    .object({
      message: z.string(),
      code: z.string().optional(),
      ...ownAdvice,
      data: z.record(z.string(), z.unknown()).optional(),
    })
    .nullable()
    .default(null),
  result: z.json().optional(),
});
const envelope = z.object({
  type: z.string(),
  error: z.string().default(""),
  error_code: z.number().default(0),
  metadata: z.json().nullable().default(null),
});
const forwardReply = z.object({ body: envelope });

/** The request for a route. `input` has its path, query and body parameters in one object. */
export function requestFor<Name extends RouteName>(
  name: Name,
  input: DraftOf<Endpoints[Name]>,
): ForwardRequest {
  return untypedRequest(name, input);
}

function untypedRequest(name: RouteName, input: unknown): ForwardRequest {
  const { path, body = null } = requestOf(routes[name], input as Record<string, unknown>);
  return { method: routes[name].method, path, body: body as Json };
}

/**
 * Sends an API request to a member, which may be this node. The caller validates the reply, because the member may run
 * another version. Throws the member's error, PEER_UNREACHABLE or DEADLINE_EXCEEDED.
 */
export async function askMember(
  cluster: CallsMembers,
  peer: PeerId,
  request: ForwardRequest,
  context: RequestContext,
): Promise<Json> {
  const reply =
    peer === cluster.self
      ? await cluster.deps.inject(request)
      : await cluster.forward(peer, request, context);
  const answer = forwardReply.parse(reply).body;
  if (answer.type === "error") throw errorFromEnvelope(answer as Envelope);
  return answer.metadata;
}

/** Like `askMember`, for a route that needs no input. */
export function readFrom<Name extends RouteName>(
  cluster: CallsMembers,
  peer: PeerId,
  name: Name & (Record<never, never> extends DraftOf<Endpoints[Name]> ? unknown : never),
  context: RequestContext,
): Promise<Json> {
  return askMember(cluster, peer, untypedRequest(name, {}), context);
}

const requestMs = 10_000;
const waitSeconds = 20;
/** How long a member may leave the start or the polls of its job unanswered. */
const silenceMs = 90_000;

type Starter = CallsMembers & KnowsMembers;
type MemberJob = z.output<typeof jobSchema>;

interface Patience {
  readonly signal: AbortSignal;
  /** How long the member may be silent. */
  readonly patienceMs?: number;
}

/**
 * Starts a job on a member once, and returns the job's ID. An unanswered request is sent again with the same key, so
 * the member returns the job if it has already started it. A `jobKey` that stays the same after a crash of the caller
 * also covers that crash. Throws like `askMember`, and at once if the member was offline from the beginning.
 */
export async function startJobOn(
  cluster: Starter,
  peer: PeerId,
  { jobKey = randomUUID(), ...request }: ForwardRequest,
  { signal, patienceMs = silenceMs }: Patience,
): Promise<string> {
  const isOnline =
    peer === cluster.self || ["alive", "suspect"].includes(cluster.presence.stateOf(peer) ?? "suspect");
  const onWait = (error: unknown): void => {
    if (!isOnline) throw error;
  };
  const start = (): Promise<Json> =>
    askMember(cluster, peer, { ...request, jobKey }, { deadlineMs: requestMs, signal });
  return startedSchema.parse(await untilAnswered(start, { signal, timeoutMs: patienceMs, onWait })).id;
}

/** Sends a request that returns a member's job and is safe to repeat, such as a poll. Throws like `askMember`. */
export async function askAboutJob(
  cluster: CallsMembers,
  peer: PeerId,
  request: ForwardRequest,
  { signal, patienceMs = silenceMs }: Patience,
): Promise<MemberJob> {
  const ask = (): Promise<Json> =>
    askMember(cluster, peer, request, { deadlineMs: waitSeconds * 1000 + requestMs, signal });
  return jobSchema.parse(await untilAnswered(ask, { signal, timeoutMs: patienceMs }));
}

/**
 * Starts a job on a member, which may be this node, with `startJobOn`, and waits until the job ends. Throws the
 * member's refusal, PROGRAM_FAILED with the job's message if the job fails, DEADLINE_EXCEEDED or PEER_UNREACHABLE.
 * `onStep` receives the step of the running job, and may end the wait by throwing.
 */
export async function runJobOn(
  cluster: Starter,
  peer: PeerId,
  start: ForwardRequest,
  { deadlineMs, signal, patienceMs = silenceMs }: RequestContext & Patience,
  onStep?: (step: string) => void,
): Promise<Json> {
  const end = performance.now() + deadlineMs;
  const patience = (): Patience => ({ signal, patienceMs: Math.min(patienceMs, end - performance.now()) });
  const id = await startJobOn(cluster, peer, start, patience());
  for (;;) {
    signal.throwIfAborted();
    const poll = requestFor("waitForJob", { id, timeout: waitSeconds });
    const job = await askAboutJob(cluster, peer, poll, patience());
    if (job.state === "success") return job.result ?? null;
    if (job.state === "failure") {
      throw new MicrocephError("PROGRAM_FAILED", job.error?.message ?? "the job failed", {
        data: { ...logDetailsOf(job.error?.data), jobCode: job.error?.code },
      });
    }
    onStep?.(job.step);
    if (performance.now() > end) {
      throw new MicrocephError(
        "DEADLINE_EXCEEDED",
        `${start.path} did not finish in time on the other member`,
      );
    }
  }
}
