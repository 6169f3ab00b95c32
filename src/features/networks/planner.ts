import { z } from "zod";
import type { Planner, Proposal } from "../../control/controller.ts";
import { kinds, lanes, networksBody } from "../../control/decisions.ts";
import type { Json } from "../../ids/json.ts";
import { fsidOf } from "../../node/member/cluster-facts.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { Entry } from "../../state/journal/types.ts";

/** Setting that holds the request until the journal has it. */
const specKey = "ceph.networks";

export type NetworksRequest = z.infer<typeof networksBody>;

export function requestNetworks(runtime: MemberContext, request: NetworksRequest): void {
  runtime.document.setSetting(specKey, JSON.stringify(request));
}

function specOf(settings: Readonly<Record<string, string>>): NetworksRequest | null {
  try {
    return networksBody.parse(JSON.parse(settings[specKey] ?? ""));
  } catch {
    return null;
  }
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
    const request = specOf(document.view().settings);
    if (request === null) return [];
    const entries = journal.entries();
    const followed = networksFor(entries, request.wish);
    if (followed?.state === "open") return [];
    if (followed !== undefined || fsidOf(entries) === null) {
      document.setSetting(specKey, null);
      return [];
    }
    const proposal: Proposal = {
      ...{ kind: kinds.networks, body: { ...request } as Json, agent: null, lane: lanes.seats },
      reason: "an operator changed the networks",
    };
    return [proposal];
  };
}
