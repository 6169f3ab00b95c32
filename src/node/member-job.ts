import { z } from "zod";
import { requestOf } from "../api/client.ts";
import type { DraftOf } from "../api/contract/endpoint.ts";
import type { Envelope } from "../api/contract/envelope.ts";
import { errorFromEnvelope } from "../api/envelopes.ts";
import type { ForwardRequest, RequestContext } from "../api/handlers.ts";
import { isMicrocephError, MicrocephError } from "../errors/microceph-error.ts";
import { type Endpoints, type RouteName, routes } from "../features/routes.ts";
import type { PeerId } from "../ids/ids.ts";
import type { Json } from "../ids/json.ts";
import { retryWhile } from "../process/wait-until.ts";
import type { CallsMembers } from "./member/member-roles.ts";

const startedSchema = z.object({ id: z.string() });
const jobSchema = z.object({
  state: z.string(),
  step: z.string().default(""),
  error: z.object({ message: z.string(), code: z.string().optional() }).loose().nullable().default(null),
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
/** How long a member may leave the polls of its job unanswered. */
const silenceMs = 90_000;

/** Whether a request or its reply was lost, which says nothing about the work on the other member. */
export function isUnanswered(error: unknown): boolean {
  return isMicrocephError(error, "PEER_UNREACHABLE") || isMicrocephError(error, "DEADLINE_EXCEEDED");
}

/**
 * Starts a job on a member, which may be this node, with the request `start`, and waits until the job
 * ends. Throws the member's refusal, PROGRAM_FAILED with the job's message if the job fails, DEADLINE_EXCEEDED
 * or PEER_UNREACHABLE. `onStep` receives the step of the running job, and may end the wait by throwing. A lost
 * poll is repeated, but `start` is not, because the job could then run twice.
 */
export async function runJobOn(
  cluster: CallsMembers,
  peer: PeerId,
  start: ForwardRequest,
  { deadlineMs, signal, patienceMs = silenceMs }: RequestContext & { readonly patienceMs?: number },
  onStep?: (step: string) => void,
): Promise<Json> {
  const end = performance.now() + deadlineMs;
  const ask = (request: ForwardRequest, ms: number): Promise<Json> =>
    askMember(cluster, peer, request, { deadlineMs: ms, signal });
  const { id } = startedSchema.parse(await ask(start, requestMs));
  for (;;) {
    signal.throwIfAborted();
    const wait = requestFor("waitForJob", { id, timeout: waitSeconds });
    const patience = { deadlineMs: Math.min(patienceMs, end - performance.now()), intervalMs: 500, signal };
    const poll = (): Promise<Json> => ask(wait, waitSeconds * 1000 + requestMs);
    const job = jobSchema.parse(await retryWhile(isUnanswered, poll, patience));
    if (job.state === "success") return job.result ?? null;
    if (job.state === "failure") {
      throw new MicrocephError("PROGRAM_FAILED", job.error?.message ?? "the job failed", {
        data: { jobCode: job.error?.code },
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
