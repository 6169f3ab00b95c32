import type { Decision } from "./contract.ts";

/** The decisions with the time to show, oldest first. The reason of a closed decision describes how it ended. */
export function datedDecisions(decisions: readonly Decision[]): (Decision & { readonly at: string })[] {
  return decisions
    .map((decision) => ({ ...decision, at: decision.closedAt ?? decision.openedAt }))
    .sort((a, b) => Date.parse(a.at) - Date.parse(b.at));
}
