// Serves the requests to a simulated node with the handlers of the feature list.
import { z } from "zod";
import { errorReply, syncReply } from "#api/envelopes.ts";
import type { ForwardRequest } from "#api/handlers.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { features } from "#features/features.ts";
import { type RouteName, routes } from "#features/routes.ts";
import { Call, publicJob } from "#node/call.ts";
import type { NodeContext } from "#node/node-context.ts";
import { hostReplies } from "./host-tasks.ts";

type Handlers = Record<string, (input: object, call: Call) => unknown>;

const { signal } = new AbortController();
/** The routes whose guards need no more than the simulated node has. */
const guardedRoutes = ["removePool", "removeFileSystem"];
const patterns = Object.entries(routes).map(([route, { method, path }]) => ({
  route: route as RouteName,
  pattern: new RegExp(`^${method} ${path.replace(/\{(\w+)\}/g, "(?<$1>[^/]+)")}$`),
}));

export async function handle(
  daemon: NodeContext,
  route: RouteName,
  input: object,
  jobKey?: string,
): Promise<unknown> {
  const started = jobKey && daemon.jobs.withKey(jobKey);
  if (started) return publicJob(started);
  const feature = features.find(({ endpoints }) => route in endpoints);
  const { params, query, body } = feature?.endpoints[route] ?? {};
  const inParams = (name: string): boolean => params instanceof z.ZodObject && name in params.shape;
  const fields = (isParams: boolean): object =>
    Object.fromEntries(Object.entries(input).filter(([name]) => inParams(name) === isParams));
  const parsed = Object.assign({}, params?.parse(fields(true)), (body ?? query)?.parse(fields(false)));
  const call = new Call(daemon, { deadlineMs: 30_000, signal, jobKey });
  for (const { guards = {} } of guardedRoutes.includes(route) ? features : [])
    await (guards as Handlers)[route]?.(parsed, call);
  return ({ ...feature?.handlers, ...hostReplies } as Handlers)[route]?.(parsed, call);
}

/** Answers the request of a member, as `inject` and `forward` do. */
export async function answer(
  daemon: NodeContext,
  { method, path, body, jobKey }: ForwardRequest,
): Promise<object> {
  const [pathname, query] = path.split("?");
  const line = `${method} ${pathname}`;
  const found = patterns.find(({ pattern }) => pattern.test(line));
  if (found === undefined) throw new Error(`no route matches ${line}`);
  const params = found.pattern.exec(line)?.groups;
  const input = Object.assign(Object.fromEntries(new URLSearchParams(query)), params, body);
  try {
    return { body: syncReply(JSON.parse(JSON.stringify(await handle(daemon, found.route, input, jobKey)))) };
  } catch (error) {
    if (!isMicrocephError(error)) throw error;
    return { body: JSON.parse(JSON.stringify(errorReply(error))) };
  }
}
