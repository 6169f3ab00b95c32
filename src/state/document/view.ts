import type { PeerId } from "../../ids/ids.ts";
import { resolveAdmission } from "./admission-policy.ts";
import { type Approval, resolveApproval } from "./approval-policy.ts";
import type { ClusterDocument, DocumentProblem, JoinToken } from "./cluster-document.ts";
import { type Entries, keyOf } from "./entries.ts";

export type TimeIndependentView = Omit<ClusterDocument, "admission" | "approvals">;

/** Resolves the valid entries for a given time (epoch milliseconds). */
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

/**
 * For each token, keeps the concurrent values that record a use, earliest first. If there is no use, keeps the winning
 * value.
 */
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

/**
 * The part of a view that does not change with time. Callers should cache it, because planners request several views
 * per member.
 */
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

/** Builds an object without a prototype, so that a key such as `constructor` is absent unless it was set. */
function record<K extends string, V>(entries: ReadonlyMap<K, V>): Readonly<Record<K, V>> {
  return Object.assign(Object.create(null) as Record<K, V>, Object.fromEntries(entries));
}
