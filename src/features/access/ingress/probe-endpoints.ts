// A gateway's own host cannot tell whether clients reach it, so other members connect as a client does.

import { isDeepStrictEqual } from "node:util";
import { listens } from "#ceph/daemons/listens.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import {
  type Endpoint,
  gatewayEndpoints,
  maxUnreached,
  unreachedEndpointsFact,
} from "#node/services/reach.ts";
import { readFact } from "#state/document/fact-kind.ts";

/** Each probe makes Samba start a process, so an endpoint that answers is probed only at every third run. */
const restMs = 25_000;
/** This outlasts a failover, and the time in which a host reports that its own gateway has failed. */
const reportAfterMs = 18_000;

/** Publishes the endpoints that this member must probe, and from which it gets no answer. */
export function probeEndpoints(member: MemberContext): Reconciler {
  const { steadyNow } = member.deps;
  /** For each endpoint, the time of its last answer, or else of the first probe without one. */
  let results = new Map<string, { readonly answers: boolean; readonly at: number }>();
  return {
    triggers: [],
    failureMessage: "could not check whether clients reach the gateways",
    run: async (signal) => {
      const now = steadyNow();
      const probes = gatewayEndpoints(member)
        .filter(({ probers }) => probers.some(({ id }) => id === member.self))
        .map(async (endpoint) => {
          const last = results.get(endpoint.key);
          if (last?.answers && now - last.at < restMs) return [endpoint.key, last] as const;
          const answers = await isAnswering(endpoint, signal);
          return [endpoint.key, !answers && last?.answers === false ? last : { answers, at: now }] as const;
        });
      results = new Map(await Promise.all(probes));
      if (signal.aborted) return;
      const known = readFact(unreachedEndpointsFact, member.document.view().nodes[member.self]) ?? [];
      const unreached = [...results]
        .filter(([key, { answers, at }]) => !answers && (known.includes(key) || now - at >= reportAfterMs))
        .map(([key]) => key)
        .slice(0, maxUnreached);
      if (!isDeepStrictEqual(unreached, known)) member.reconcilers.report(unreachedEndpointsFact, unreached);
    },
  };
}

async function isAnswering({ kind, address, port }: Endpoint, signal: AbortSignal): Promise<boolean> {
  return kind.probeAt
    ? (await kind.probeAt(address, port, signal)) === null
    : listens({ host: address, port });
}
