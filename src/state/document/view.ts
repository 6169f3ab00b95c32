import type { PeerId } from "../../ids/ids.ts";
import { resolveAdmission } from "./admission-policy.ts";
import { type Approval, resolveApproval } from "./approval-policy.ts";
import type { ClusterDocument, DocumentProblem, JoinToken } from "./cluster-document.ts";
import { type Entries, keyOf } from "./entries.ts";

export type TimeIndependentView = Omit<ClusterDocument, "admission" | "approvals">;

/** What the valid entries mean at a moment (ms since the epoch). */
export function resolveView(
  entries: Entries,
  now: number,
  timeIndependent: TimeIndependentView = timeIndependentView(entries),
): { readonly view: ClusterDocument; readonly problems: readonly DocumentProblem[] } {
  const problems = [...entries.problems];
  const approvals = new Map<PeerId, Approval>();
  for (const [peer, values] of entries.approvals) {
    const resolved = resolveApproval(values, now);
    if (resolved.state === "holds") approvals.set(peer, resolved.approval);
    if (resolved.state === "ahead") {
      problems.push({
        path: keyOf.approval(peer),
        text: "the approval is dated in the future: check the clocks",
      });
    }
  }
  const view: ClusterDocument = {
    ...timeIndependent,
    admission: resolveAdmission(entries.admission, now),
    approvals: record(approvals),
  };
  return { view, problems };
}

/** Of concurrent words those that tell of a use, the earliest first; else the one that won. */
function resolveTokens(tokens: Entries["tokens"]): Map<string, readonly JoinToken[]> {
  const resolved = new Map<string, readonly JoinToken[]>();
  for (const [id, values] of tokens) {
    const rank = ({ used }: JoinToken): string => (used === null ? "" : `${used.at} ${used.peer}`);
    const used = values.filter((token) => token.used !== null).sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
    const kept = used.length > 0 ? used : values.slice(0, 1);
    if (kept.length > 0) resolved.set(id, kept);
  }
  return resolved;
}

/** What of a view does not change with time. Worth keeping: planners ask for views several times for each member. */
export function timeIndependentView(entries: Entries): TimeIndependentView {
  return {
    settings: record(entries.settings),
    services: record(entries.services),
    labels: record(entries.labels),
    nodes: record(entries.nodes),
    tokens: record(resolveTokens(entries.tokens)),
    removals: record(entries.removals),
  };
}

/** Without a prototype: a name such as `constructor` is absent unless somebody set it. */
function record<K extends string, V>(entries: ReadonlyMap<K, V>): Readonly<Record<K, V>> {
  return Object.assign(Object.create(null) as Record<K, V>, Object.fromEntries(entries));
}
