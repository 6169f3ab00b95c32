import { z } from "zod";
import type { Planner } from "../../control/controller.ts";
import { kinds, lanes, networksBody } from "../../control/decisions.ts";
import { jsonIn } from "../../ids/json.ts";
import { fsidOf } from "../../node/member/cluster-facts.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { Entry } from "../../state/journal/types.ts";

/** Setting that holds the request until the journal has it. */
const specKey = "ceph.networks";

export type NetworksRequest = z.infer<typeof networksBody>;

export function requestNetworks(runtime: MemberContext, request: NetworksRequest): void {
  runtime.document.setSetting(specKey, JSON.stringify(request));
}

const named = z.object({ wish: z.string() });

/** What followed from the request. */
export function networksFor(entries: readonly Entry[], wish: string): Entry | undefined {
  return entries.findLast(
    ({ kind, body }) => kind === kinds.networks && named.safeParse(body).data?.wish === wish,
  );
}

/** One decision for each request. */
export function networksPlanner(runtime: MemberContext): Planner {
  return async () => {
    const { document, journal } = runtime;
    const text = document.view().settings[specKey];
    const request = text === undefined ? undefined : networksBody.safeParse(jsonIn(text)).data;
    if (request === undefined) return [];
    const entries = journal.entries();
    const followed = networksFor(entries, request.wish);
    if (followed?.state === "open") return [];
    if (followed !== undefined || fsidOf(entries) === null) {
      document.setSetting(specKey, null);
      return [];
    }
    const reason = "an operator changed the networks";
    return [{ kind: kinds.networks, body: request, agent: null, reason, lane: lanes.seats }];
  };
}
