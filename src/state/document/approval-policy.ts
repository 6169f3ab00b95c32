import type { z } from "zod";
import type { DeepReadonly } from "#ids/json.ts";
import type { approvalSchema } from "./entry-schemas.ts";

/** An operator's approval or denial of a node that wants to join. */
export type Approval = DeepReadonly<z.infer<typeof approvalSchema>>;

/** How long an approval is valid. A denial is valid until it is replaced. */
export const approvalLifetimeMs = 24 * 60 * 60 * 1000;

/** An approval is ignored if it is dated more than this far in the future, by this node's clock. */
export const clockSkewMs = 60 * 60 * 1000;

export type ResolvedApproval =
  { readonly state: "holds"; readonly approval: Approval } | { readonly state: "lapsed" | "ahead" | "none" };

/**
 * Determines whether a node is approved or denied at the time `now` (epoch milliseconds). There are several `approvals`
 * if operators wrote them concurrently. A denial always wins over an approval. The result `ahead` means that every
 * approval is dated too far in the future. Such approvals are ignored, because they would expire too late.
 */
export function resolveApproval(approvals: readonly Approval[], now: number): ResolvedApproval {
  const latestFirst = [...approvals].sort(
    (a, b) => Date.parse(b.at) - Date.parse(a.at) || (a.by < b.by ? -1 : 1),
  );
  const denial = latestFirst.find((one) => one.verdict === "deny");
  if (denial !== undefined) return { state: "holds", approval: denial };
  const plausible = latestFirst.filter((one) => Date.parse(one.at) - now <= clockSkewMs);
  const approval = plausible[0];
  if (approval === undefined) return { state: approvals.length === 0 ? "none" : "ahead" };
  if (now - Date.parse(approval.at) >= approvalLifetimeMs) return { state: "lapsed" };
  return { state: "holds", approval };
}
