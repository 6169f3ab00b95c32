import { summarize } from "#ceph/placement/obstacles.ts";
import { planDomains } from "#ceph/plan/class-domains.ts";
import { type FailureDomain, isNarrower, ourRules } from "#ceph/plan/failure-domain.ts";
import { readCrush, stayingOsds } from "#control/crush/crush-facts.ts";
import type { ExecutorTools } from "#control/engine/executor-deps.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

export type RecheckDeps = Pick<ExecutorTools, "ceph"> & Pick<PlannerDeps, "removals" | "estimate">;

/** These calls only read, so they may take longer than the lease. */
const callMs = 30_000;

/**
 * Why a decided widening of the failure domain must no longer be applied; null if it is still right. OSDs can fail, or
 * their removal can be requested, between the decision and its execution. Throws NOT_READY.
 */
export async function whyOutdated(
  deps: RecheckDeps,
  step: {
    readonly from: FailureDomain;
    readonly to: FailureDomain;
    readonly pools: readonly string[] | undefined;
    readonly keepsDefault: boolean;
  },
  signal: AbortSignal,
): Promise<string | null> {
  const { from, to } = step;
  if (isNarrower(to, from)) return null;
  const call = { deadlineMs: callMs, signal };
  const state = await readCrush(deps.ceph(), call);
  if (state === "no manager") throw new MicrocephError("NOT_READY", "no Ceph manager is active");
  if (state === "no OSDs") return "no OSD is running";
  const { next, reasons } = planDomains(
    {
      ...state,
      // Without a managed default rule, only the steps of single pools are planned.
      ...(step.keepsDefault ? { defaultRule: null } : { classPools: [] }),
      spec: { level: to, downgrade: false },
      osds: stayingOsds(state.osds, deps.removals()),
      stableMs: Number.POSITIVE_INFINITY,
    },
    { settleMs: 0 },
  );
  if (step.keepsDefault && next?.to !== to) return `too few ${to}s have OSDs of the pools' device class`;
  // An interrupted run has already changed the default rule, and only pools are left to follow.
  if (state.defaultRule !== ourRules[to] && next?.to !== to) return reasons.join("; ");
  if (state.unused) return null;
  const domain = { to, pools: step.pools ?? next?.pools ?? [] };
  const { obstacles } = await deps.estimate({ moves: [], domain }, call);
  return obstacles.length === 0 ? null : summarize(obstacles);
}
