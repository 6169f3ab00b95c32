import type { Planner } from "#control/engine/controller.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { features } from "#features/features.ts";
import { kindsOf } from "#node/feature.ts";
import type { LeaderContext } from "#node/member/member-context.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { newestFormat } from "#version/formats.ts";

export const registeredKinds = kindsOf(features);

/** Without a member: those that need one cannot be run. */
const decisionsWith = (deps: Partial<PlannerDeps>, format = newestFormat) =>
  features.flatMap(
    ({ decisions }) =>
      decisions?.(
        partialMember({
          deps: { cephNode: {}, store: { requiredFormat: () => format } },
          journal: { entries: () => [] },
          document: { view: () => ({ removals: {} }) },
        }),
        deps as LeaderContext,
      ) ?? [],
  );

const estimate: PlannerDeps["estimate"] = async () => ({
  moved: { copies: 0, bytes: 0, pools: [] },
  obstacles: [],
  losses: [],
});

export const registeredExecutors = decisionsWith({ estimate, kinds: registeredKinds }).flatMap(
  ({ executors = [] }) => executors,
);

/** Those that need no member. */
export function registeredPlanners(deps: PlannerDeps, format?: number): Record<string, Planner> {
  const all = decisionsWith(deps, format).flatMap(({ planners }) => Object.entries(planners));
  const names = [...registeredKinds.services.map(({ type }) => type), "crush"];
  return Object.fromEntries(all.filter(([name]) => names.includes(name)));
}
