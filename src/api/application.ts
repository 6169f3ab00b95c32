import { setImmediate as nextTurn } from "node:timers/promises";
import fastify, { type FastifyInstance, type FastifyReply, type FastifyRequest } from "fastify";
import { serializerCompiler } from "fastify-type-provider-zod";
import type { Logger } from "pino";
import { z } from "zod";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { type RouteName, routes } from "#features/routes.ts";
import { toSee } from "#health/text.ts";
import type { Json } from "#ids/json.ts";
import { withDeadline } from "#process/deadline.ts";
import { limitConnections } from "./connections.ts";
import type { Endpoint } from "./contract/endpoint.ts";
import { asyncEnvelope, type Envelope, errorEnvelope, syncEnvelope } from "./contract/envelope.ts";
import { eventsQuery, meshEvent } from "./contract/events.ts";
import { type Job, job } from "./contract/jobs.ts";
import { nodeReference } from "./contract/shape.ts";
import { asyncReply, codedError, errorReply, syncReply } from "./envelopes.ts";
import type { EventStreams } from "./event-stream.ts";
import {
  type ForwardRequest,
  forwardedHeader,
  jobKeyHeader,
  type RequestContext,
  remoteHeader,
  type Served,
} from "./handlers.ts";
import { bodyLimitBytes, type ConnectionLimits, connectionLimits } from "./limits.ts";
import { ownFields, ownQuery } from "./microceph-fields.ts";
import { filtered } from "./microceph-filters.ts";
import { outcomeReply, rejectedDryRun, wantsSteps } from "./microceph-replies.ts";
import { addMicrocluster, type Successor } from "./microcluster.ts";
import { callerOf, jobPollSeconds, outcome, ownOutcome, patienceMs, wantsOutcome } from "./outcome.ts";
import { type Route, waitingMs } from "./route.ts";
import { validated } from "./validated.ts";

/** Of the two seconds that an answer may take, what the operation gets. */
const defaultDeadlineMs = 1900;

/** Characters of a name or path in a URL; what each may have is said by its schema. */
const longestParam = 4096;

const jobEnvelope = asyncEnvelope(job);
const targetQuery = z.strictObject({
  target: nodeReference
    .optional()
    .describe("member that handles the request, given by its name or by the beginning of its ID (PeerId)"),
});

export interface RoutesOptions {
  readonly version: string;
  /** Milliseconds that an operation gets; default `defaultDeadlineMs`. */
  readonly deadlineMs?: number;
  readonly connections?: ConnectionLimits;
}

export interface RoutesDeps extends Served {
  readonly streams: EventStreams;
  readonly successor: Successor;
  readonly log: Logger;
  /** Throws to refuse a request before anything else sees it. */
  readonly authorize?: (request: FastifyRequest) => void;
  /** Whether the request came through the socket of Ceph's manager. */
  readonly isRestricted?: (request: FastifyRequest) => boolean;
}

/** Routes that are added in one turn of the event loop: a fresh node listens for others meanwhile. */
const routesAtOnce = 10;

type AnyHandler = (input: unknown, context: RequestContext) => Promise<unknown>;

/** The HTTP application: every endpoint of the contract, the event stream and the OpenAPI document. */
export async function buildRoutes(options: RoutesOptions, deps: RoutesDeps): Promise<FastifyInstance> {
  const app = fastify({
    bodyLimit: bodyLimitBytes,
    routerOptions: { maxParamLength: longestParam },
    requestTimeout: 10_000,
    keepAliveTimeout: 5_000,
    forceCloseConnections: true,
  });
  app.addHook("onRequest", async (request) => deps.authorize?.(request));
  limitConnections(app, options.connections ?? connectionLimits);
  parseEveryBodyAsJson(app);
  answerFaults(app, deps.log);
  await addRoutes(app, options, deps);
  let described: Promise<string> | undefined;
  app.get("/1.0/openapi.json", async () => {
    // Few ask for it, and collecting it would slow every start.
    const { describeRoutes } = await import("./openapi.ts");
    described ??= describeRoutes((other) => addRoutes(other, options, deps), options.version);
    return described;
  });
  return app;
}

async function addRoutes(app: FastifyInstance, options: RoutesOptions, deps: RoutesDeps): Promise<void> {
  app.setValidatorCompiler<z.ZodType>(({ schema, httpPart = "request" }) => (input) => ({
    // Fastify passes an error that a validator throws to the error handler.
    value: validated(schema, input, httpPart === "querystring" ? "query" : httpPart),
  }));
  app.setSerializerCompiler(serializerCompiler);
  for (const [index, name] of (Object.keys(routes) as RouteName[]).entries()) {
    if (index % routesAtOnce === 0) await nextTurn();
    addRoute(app, name, options, deps);
  }
  addMicrocluster(app, deps.handlers, deps.successor);
  addEventStream(app, deps);
  addMetrics(app, deps);
}

function addRoute(
  app: FastifyInstance,
  name: RouteName,
  options: RoutesOptions,
  { endpoints, handlers, forward, isRestricted }: RoutesDeps,
): void {
  const route: Route = routes[name];
  const endpoint: Endpoint = endpoints[name];
  const reply = endpoint.reply ? { 200: syncEnvelope(endpoint.reply) } : { 202: jobEnvelope };
  const schema = {
    operationId: name,
    summary: endpoint.summary,
    ...(endpoint.params ? { params: endpoint.params } : {}),
    querystring: endpoint.query?.extend(targetQuery.shape) ?? targetQuery,
    ...(endpoint.body ? { body: endpoint.body } : {}),
    response: { ...reply, "4xx": errorEnvelope, "5xx": errorEnvelope },
  };
  const run = <T>(
    request: FastifyRequest,
    answer: FastifyReply,
    work: (context: RequestContext) => Promise<T>,
    leastMs = 0,
  ): Promise<T> => {
    const { timeout } = request.query as { readonly timeout?: unknown };
    const deadlineMs = Math.max(
      leastMs,
      (options.deadlineMs ?? defaultDeadlineMs) + waitingMs(route, timeout),
    );
    const jobKey = request.headers[jobKeyHeader]?.toString();
    const isRemote =
      forwardedHeader in request.headers ||
      remoteHeader in request.headers ||
      isRestricted?.(request) === true;
    return withDeadline({ deadlineMs, signal: callerOf(answer) }, "microcephd", (signal) =>
      work({ signal, deadlineMs, isRemote, ...(jobKey && !endpoint.reply && { jobKey }) }),
    );
  };
  const readingSteps = new WeakSet<FastifyRequest>();
  const sendOutcome = (answer: FastifyReply, ended: Job): FastifyReply => {
    const { status, body } = outcomeReply(ended, readingSteps.has(answer.request));
    return sendRaw(answer.header("location", body.operation), status, body);
  };
  for (const [index, path] of [route.path, ...(route.aliases ?? [])].entries()) {
    app.route({
      method: route.method,
      url: path.replace(/\{(\w+)\}/g, ":$1"),
      schema: index === 0 ? schema : { ...schema, hide: true },
      // Before validation: the other member may know fields that this one does not.
      preValidation: async (request, answer) => {
        if (wantsSteps(name, request)) readingSteps.add(request);
        const target = takeTarget(request);
        if (target === undefined) return;
        const forwarded = await run(
          request,
          answer,
          (context) => forward(target, forwardRequest(route, endpoint, request), context),
          patienceMs(request),
        ).catch((error: unknown) => {
          if (route.method === "GET" || !isMicrocephError(error, "DEADLINE_EXCEEDED")) throw error;
          const message = `${target} did not respond in time but might have started the operation`;
          const hint = toSee("the jobs", "open", { words: ["jobs", "list", "--target", target] });
          throw new MicrocephError("DEADLINE_EXCEEDED", message, { cause: error, hint });
        });
        if (forwarded === undefined) return;
        if (forwarded.status !== 202 || !wantsOutcome(request)) {
          return sendRaw(answer, forwarded.status, await filtered(request, forwarded.body));
        }
        const { metadata: started } = forwarded.body as unknown as { readonly metadata: Job };
        const context = waiting(answer);
        return sendOutcome(answer, await outcome(started, (id) => waitThere(forward, target, id, context)));
      },
      handler: async (request, answer) => {
        const { target: _, ...query } = request.query as Record<string, unknown>;
        const input = { ...(request.body as object | undefined), ...query, ...(request.params as object) };
        const result = await run(request, answer, (context) =>
          (handlers[name] as AnyHandler).call(handlers, input, context),
        );
        if (endpoint.reply) return filtered(request, syncReply(result));
        if (wantsOutcome(request)) {
          return sendOutcome(answer, await ownOutcome(result as Job, handlers, waiting(answer)));
        }
        const accepted = asyncReply(result as { id: string });
        return answer.code(202).header("location", accepted.operation).send(accepted);
      },
    });
  }
}

/** A job of another member when it ended, or as it is after a while. */
async function waitThere(
  forward: Served["forward"],
  target: string,
  id: string,
  context: RequestContext,
): Promise<Job> {
  const asked = {
    method: "GET",
    path: `/1.0/jobs/${id}/wait?timeout=${jobPollSeconds}`,
    body: null,
  } as const;
  const reply = await forward(target, asked, context);
  if (reply?.status !== 200)
    throw new MicrocephError("PEER_UNREACHABLE", `${target} did not report the state of its job`);
  return (reply.body as unknown as { readonly metadata: Job }).metadata;
}

/** For one look at a job, until the caller leaves. A member that is busy with the job answers late. */
function waiting(answer: FastifyReply): RequestContext {
  return { signal: callerOf(answer), deadlineMs: 2 * jobPollSeconds * 1000 };
}

function addEventStream(app: FastifyInstance, { events, streams }: RoutesDeps): void {
  app.get(
    "/1.0/events",
    {
      schema: {
        operationId: "events",
        summary: "Events as they happen, one JSON object per line (application/x-ndjson)",
        querystring: eventsQuery,
        response: { 200: meshEvent, "4xx": errorEnvelope, "5xx": errorEnvelope },
      },
    },
    (request, answer) => {
      const { since, follow } = request.query as z.output<typeof eventsQuery>;
      answer.hijack();
      streams.serve(answer.raw, events, { since, follow: follow === "true" });
    },
  );
}

/** As a scraper asks for it: plain text without an envelope. */
function addMetrics(app: FastifyInstance, { metrics }: RoutesDeps): void {
  app.get(
    "/1.0/metrics",
    { schema: { operationId: "metrics", summary: "Metrics of this daemon in the Prometheus text format" } },
    async (_request, answer) =>
      answer.header("content-type", "text/plain; version=0.0.4; charset=utf-8").send(metrics()),
  );
}

/** Callers such as `curl -d` name other types; an empty body is an empty request. */
function parseEveryBodyAsJson(app: FastifyInstance): void {
  const parse = app.getDefaultJsonParser("error", "error");
  app.removeAllContentTypeParsers();
  app.addContentTypeParser("*", { parseAs: "string" }, (request, body, done) => {
    if (body === "") done(null, {});
    else parse(request, body as string, done);
  });
  app.addHook("preValidation", async (request) => {
    if (request.method !== "GET" && (request.body === undefined || request.body === null)) request.body = {};
    request.body = ownFields(request);
    request.query = ownQuery(request);
  });
}

function answerFaults(app: FastifyInstance, log: Logger): void {
  app.setErrorHandler(async (thrown, request, answer) => {
    const error = codedError(thrown);
    if (error.code === "INTERNAL") {
      log.error({ err: thrown, method: request.method, path: request.routeOptions.url }, "request failed");
    }
    const rejected = rejectedDryRun(request, error);
    if (rejected !== undefined) return sendRaw(answer, 200, rejected);
    return sendRaw(answer, error.httpStatus, errorReply(error));
  });
  app.setNotFoundHandler(async (request, answer) => {
    const path = request.url.split("?")[0] ?? "";
    const error = new MicrocephError("NOT_FOUND", `no such path: ${request.method} ${path.slice(0, 200)}`);
    return sendRaw(answer, error.httpStatus, errorReply(error));
  });
}

function sendRaw(answer: FastifyReply, status: number, body: Json | Envelope): FastifyReply {
  return answer
    .code(status)
    .header("content-type", "application/json; charset=utf-8")
    .send(JSON.stringify(body));
}

/** Remove `?target=` from the request; undefined when there is none. */
function takeTarget(request: FastifyRequest): string | undefined {
  const query = request.query as Record<string, unknown>;
  const target = query.target;
  if (target === undefined) return undefined;
  if (typeof target !== "string" || !nodeReference.safeParse(target).success) {
    throw new MicrocephError(
      "USAGE",
      "the `target` parameter (--target) must be one node, given by its name or by the beginning of its ID (PeerId)",
    );
  }
  if (request.headers[forwardedHeader] !== undefined) {
    throw new MicrocephError(
      "USAGE",
      "this request was already forwarded by another member, so it cannot be forwarded again",
    );
  }
  delete query.target;
  return target;
}

function forwardRequest(route: Route, endpoint: Endpoint, request: FastifyRequest): ForwardRequest {
  const url = new URL(request.url, "http://localhost");
  url.searchParams.delete("target");
  return {
    method: route.method,
    path: url.pathname + url.search,
    body: endpoint.body ? (request.body as Json) : null,
  };
}
