import type { PeerId } from "#ids/ids.ts";
import { resolveAdmission } from "./admission-policy.ts";
import { type Approval, resolveApproval } from "./approval-policy.ts";
import type { ClusterDocument, DocumentProblem, JoinToken } from "./cluster-document.ts";
import { type Entries, keyOf } from "./entries.ts";

export type TimeIndependentView = Omit<ClusterDocument, "admission" | "approvals">;

/**
 * Builds the `ClusterDocument` as of the time `now` (epoch milliseconds), which decides whether approvals and automatic
 * admission have expired.
 */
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
 * Reduces each join token's stored values to the relevant ones. A token has several values if members wrote it
 * concurrently. The values that record a use of the token are kept, earliest use first. If no value records a use, only
 * the first value is kept.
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
 * Builds the parts of the `ClusterDocument` that do not depend on the current time. Callers should cache the result,
 * because planners read the document several times for each member.
 */
export function timeIndependentView(entries: Entries): TimeIndependentView {
  return {
    settings: record(entries.settings),
    services: Object.freeze(record(entries.services)),
    labels: record(entries.labels),
    nodes: record(entries.nodes),
    tokens: record(resolveTokens(entries.tokens)),
    removals: record(entries.removals),
  };
}

/** Builds an object without a prototype, so that a key such as `constructor` is absent unless it was set. */
function record<K extends string, V>(entries: ReadonlyMap<K, V>): Readonly<Record<K, V>> {
  const result = Object.create(null) as Record<K, V>;
  // With hundreds of keys, `Object.fromEntries` is many times slower, because V8 creates a shape for each key.
  for (const [key, value] of entries) result[key] = value;
  return result;
}
