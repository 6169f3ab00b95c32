import { notStarted } from "#api/contract/outcome.ts";
import type { ForwardReply, ForwardRequest, Handlers, RequestContext, Served } from "#api/handlers.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { type RouteName, routes } from "#features/routes.ts";
import type { PeerId } from "#ids/ids.ts";
import { Call, publicJob } from "./call.ts";
import { type AnyFeature, endpointsOf } from "./feature.ts";
import { endFoundingPeriod } from "./member/admission/founding-period.ts";
import { meshStatusOf } from "./mesh-status.ts";
import type { NodeContext } from "./node-context.ts";
import { type Nameable, resolveNode } from "./resolve-node.ts";
import { runtimeOf } from "./runtime-of.ts";

type AnyHandler = (input: unknown, call: Call) => unknown;

/**
 * Builds the API handlers for the control socket from all features. Each handler first runs the features' guards for
 * its endpoint. A handler may wait for another node only if its entry in the API's route table declares that.
 */
export function served(daemon: NodeContext, features: readonly AnyFeature[], metrics: () => string): Served {
  const bound = features.flatMap(({ handlers }) =>
    Object.entries(handlers as Record<string, AnyHandler>).map(([name, handler]) => {
      const checks = features.flatMap(
        ({ guards = {} }) => (guards as Record<string, AnyHandler>)[name] ?? [],
      );
      const answer = async (input: unknown, context: RequestContext): Promise<unknown> => {
        // The checks could refuse a repeated request because of the job that its first attempt has started.
        const started = context.jobKey && daemon.jobs.withKey(context.jobKey);
        if (started) return publicJob(started);
        const call = new Call(daemon, context);
        for (const check of checks) await check(input, call);
        if (routes[name as RouteName].storesData && daemon.cluster !== null)
          await endFoundingPeriod(daemon.cluster, call.signal);
        return handler(input, call);
      };
      return [name, answer];
    }),
  );
  return {
    endpoints: endpointsOf(features),
    handlers: Object.fromEntries(bound) as Handlers,
    events: {
      head: () => daemon.events.head,
      read: (after, limit) => daemon.events.read(after, limit),
      on: (listener) => daemon.events.on(listener),
    },
    metrics,
    forward: (target, request, context) => forward(daemon, target, request, context),
  };
}

async function forward(
  daemon: NodeContext,
  target: string,
  request: ForwardRequest,
  context: RequestContext,
): Promise<ForwardReply | undefined> {
  const members = meshStatusOf(daemon).members.map((member) => ({
    ...member,
    id: member.id as PeerId,
    alive: member.presence === "alive",
  }));
  const own = daemon.identity.peerId;
  const known: readonly Nameable[] =
    members.length > 0 ? members : [{ id: own, name: daemon.settings.name, handle: null }];
  const chosen = resolveNode(target, known);
  if (chosen.id === own) return undefined;
  return runtimeOf(daemon)
    .forward(chosen.id, request, context)
    .catch((error: unknown) => {
      if (!isMicrocephError(error, "PEER_UNREACHABLE")) throw error;
      // A read can be the poll of a job that the member has started.
      if (request.method !== "GET" && error.data.sent === false && error.data.peer === chosen.id) {
        const data = { node: chosen.name, ...notStarted };
        const message = `${chosen.name} cannot be reached, so the request was not sent`;
        throw new MicrocephError("PEER_UNREACHABLE", message, { data, cause: error });
      }
      const message = `${chosen.name} does not answer; any work that it has started continues when it is back online`;
      throw new MicrocephError("PEER_UNREACHABLE", message, { data: { node: chosen.name }, cause: error });
    });
}
