import { z } from "zod";
import { kinds, lanes, networksBody } from "#control/decisions.ts";
import type { Planner, Proposal } from "#control/engine/controller.ts";
import { jsonIn } from "#ids/json.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsJournal, WritesDocument } from "#node/member/member-roles.ts";
import type { Entry } from "#state/journal/types.ts";
import { planMonitorMove } from "./monitor-move.ts";

/** Setting that holds the request until the journal has it. */
export const specKey = "ceph.networks";

/** Holds a request that also moves the monitors. */
export const moveKey = "ceph.networks-move";

export type NetworksRequest = z.infer<typeof networksBody>;

export function requestNetworks(runtime: WritesDocument, request: NetworksRequest, move = false): void {
  runtime.document.setSetting(move ? moveKey : specKey, JSON.stringify(request));
}

const named = z.object({ wish: z.string() });

/** What followed from the request. */
export function networksFor(entries: readonly Entry[], wish: string): Entry | undefined {
  return entries.findLast(
    ({ kind, body }) =>
      (kind === kinds.networks || kind === kinds.renumber) && named.safeParse(body).data?.wish === wish,
  );
}

/** Withdraws a move that has not been decided, so that it cannot happen later by surprise. */
export function withdrawMove(runtime: WritesDocument): void {
  runtime.document.setSetting(moveKey, null);
}

/** One decision for each request. */
export function networksPlanner(runtime: MemberContext): Planner {
  return async (): Promise<Proposal[]> => {
    const common = { agent: null, reason: "an operator changed the networks", lane: lanes.quorum };
    const request = undecidedRequest(runtime, specKey);
    if (request !== undefined) return [{ ...common, kind: kinds.networks, body: request }];
    const move = undecidedRequest(runtime, moveKey);
    if (move === undefined) return [];
    const plan = planMonitorMove(runtime, move.publicNetwork);
    if ("monitors" in plan) return [{ ...common, kind: kinds.renumber, body: { ...move, ...plan } }];
    // The job repeats its request for as long as the move is possible.
    withdrawMove(runtime);
    return [];
  };
}

/** The request in this setting, unless the journal has it. A request whose decision is closed is removed. */
function undecidedRequest(
  { document, journal }: WritesDocument & ReadsJournal,
  key: string,
): NetworksRequest | undefined {
  const text = document.view().settings[key];
  const request = text === undefined ? undefined : networksBody.safeParse(jsonIn(text)).data;
  if (request === undefined) return undefined;
  const entries = journal.entries();
  const followed = networksFor(entries, request.wish);
  if (followed === undefined && fsidOf(entries) !== null) return request;
  if (followed?.state !== "open") document.setSetting(key, null);
  return undefined;
}
