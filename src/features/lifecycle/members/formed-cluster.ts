import { z } from "zod";
import { laneOf } from "#control/decisions.ts";
import type { Planner } from "#control/engine/controller.ts";
import { jsonIn } from "#ids/json.ts";
import { foundingOf } from "#node/member/cluster-facts.ts";
import type { ReadsJournal, WritesDocument } from "#node/member/member-roles.ts";
import type { Entry } from "#state/journal/types.ts";

/** The decision that an operator has run `cluster bootstrap` on a cluster that formed automatically. It is made once. */
export const lateBootstrapKind = "cluster.bootstrap-formed";

/** The setting that holds the request until the journal has the decision. */
export const requestKey = "cluster.bootstrap-formed";
const requestBody = z.object({ request: z.string().max(64) });

export function hasFormedAutomatically(entries: readonly Entry[]): boolean {
  return (foundingOf(entries)?.acceptors.length ?? 0) > 0;
}

/** The ID of the request that the leader has accepted; undefined if it has accepted none. */
export function acceptedBootstrap(entries: readonly Entry[]): string | undefined {
  const entry = entries.find(({ kind, state }) => kind === lateBootstrapKind && state !== "abandoned");
  return entry && (requestBody.safeParse(entry.body).data?.request ?? "");
}

export function requestBootstrap(cluster: WritesDocument, request: string): void {
  const { document } = cluster;
  if (document.view().settings[requestKey] !== undefined) return;
  document.setSetting(requestKey, JSON.stringify({ request }));
  cluster.wake("bootstrap");
}

/** Accepts the first request, so that of two concurrent `cluster bootstrap` commands only one applies its options. */
export function lateBootstrapPlanner({ document, journal }: WritesDocument & ReadsJournal): Planner {
  return async () => {
    const text = document.view().settings[requestKey];
    if (text === undefined) return [];
    const body = requestBody.safeParse(jsonIn(text)).data;
    if (body === undefined || acceptedBootstrap(journal.entries()) !== undefined) {
      document.setSetting(requestKey, null);
      return [];
    }
    const reason = "an operator ran cluster bootstrap on the empty cluster";
    return [
      { kind: lateBootstrapKind, body, agent: null, reason, lane: laneOf({ kind: lateBootstrapKind, body }) },
    ];
  };
}
