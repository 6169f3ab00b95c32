import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { Change } from "#ceph/placement/changes.ts";
import { summarize } from "#ceph/placement/obstacles.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import { domainOfRule } from "#ceph/plan/failure-domain.ts";
import { fullSize, isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { inClass } from "#ceph/plan/rule-names.ts";
import {
  fitsTwoHosts,
  type LayoutFacts,
  layoutSetting,
  planLayout,
  poolsToConvert,
  targetOf,
  twoHostTarget,
} from "#ceph/plan/two-hosts.ts";
import { type CrushState, stayingOsds } from "#control/crush/crush-facts.ts";
import {
  enterTwoHostDefaults,
  type LayoutContext,
  leaveTwoHostDefaults,
  mayEnterTwoHosts,
  readLayoutFacts,
} from "#control/crush/pool-layout.ts";
import { kinds, poolLayoutBody } from "#control/decisions.ts";
import type { Executor, Proposal } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReadsJournal, UsesLocalStore } from "#node/member/member-roles.ts";
import { formatFor } from "#version/formats.ts";
import { forecastChanges } from "./pool-forecast.ts";
import { applyTarget, targetChanges } from "./pool-target.ts";

/** For this long after the leader has first entered the two-host layout, a third host's disks undo it without a question. */
const provisionalMs = 90_000;
/** Ceph fences a new CRUSH map by its version, so that step may outlast the lease. */
const callMs = 60_000;

export interface LayoutDeps extends LayoutContext, Pick<PlannerDeps, "entries" | "explain"> {
  readonly placement: () => Placement;
  /** The time of day, as in the journal. */
  readonly timeOfDay: () => number;
  /** Whether the cluster's format lets protection rise by itself. */
  readonly mayRise: () => boolean;
}

/** Whether copies, the step to hosts and standby gateways follow the hardware without the owner. */
export function protectionRises(member: ReadsJournal & UsesLocalStore): boolean {
  return formatOf(member) >= formatFor.risingProtection;
}

export function layoutDepsOf(
  member: Pick<MemberContext, "deps" | "journal">,
  planner: PlannerDeps,
): LayoutDeps {
  return {
    ...planner,
    placement: () => member.deps.cephNode.placement,
    timeOfDay: () => member.deps.now(),
    mayRise: () => protectionRises(member),
  };
}

/**
 * Proposes the next step into or out of the two-host layout. `isSettled` is false while disks are still being added: a
 * third host may get its disks in a moment.
 */
export async function layoutProposals(
  state: CrushState,
  isSettled: boolean,
  deps: LayoutDeps,
  call: CallOptions,
): Promise<Proposal[]> {
  const facts = factsOf(state, deps);
  const step = planLayout(facts);
  if (step === null || (step.layout === "two-hosts" && !isSettled)) return [];
  const { layout, defaults, reason } = step;
  const target = targetOf(layout, facts.osds);
  const changes: Change[] = step.pools.flatMap((pool) => targetChanges(pool, target));
  const verdict =
    changes.length === 0
      ? null
      : await forecastChanges(deps.placement(), await deps.placement().read(call), changes, call);
  const obstacles = [...(verdict?.obstacles ?? []), ...(verdict?.losses ?? [])];
  deps.explain(
    "pool-layout",
    obstacles.length === 0 ? [] : [`pools are not converted: ${summarize(obstacles)}`],
  );
  const pools = obstacles.length === 0 ? [...step.pools] : [];
  if (!defaults && pools.length === 0) return [];
  const body = { layout, defaults, pools, unused: state.unused };
  return [{ kind: kinds.poolLayout, body, agent: null, reason, lane: "crush" }];
}

function factsOf(state: CrushState, deps: LayoutDeps): LayoutFacts {
  const internal = state.cephPools.filter(({ name, applications }) => isCephsOwn(name, applications));
  return {
    members: deps.members().length,
    osds: stayingOsds(inClass(state.tree.osds, state.defaultClass), deps.removals()),
    pools: state.pools.map((pool) => ({
      ...pool,
      internal: internal.some(({ name }) => name === pool.name),
    })),
    defaultRule: state.defaultRule,
    defaultSize: state.chosenSize ?? fullSize,
    mayEnter: mayEnterTwoHosts(deps),
    isProvisional: isProvisional(deps),
  };
}

export function isProvisional({ entries, timeOfDay, setting }: LayoutDeps): boolean {
  if (setting(layoutSetting) !== undefined) return false;
  const [entered, enteredAgain] = entries().filter(
    ({ kind, state, body }) =>
      kind === kinds.poolLayout && state === "done" && poolLayoutBody.parse(body).layout === "two-hosts",
  );
  if (entered?.closedAt == null || enteredAgain !== undefined) return false;
  const ageMs = timeOfDay() - Date.parse(entered.closedAt);
  return ageMs >= 0 && ageMs < provisionalMs;
}

/** Carries out a step of the layout. Every part is idempotent, and the facts are read again first. */
export function layoutExecutor(ceph: () => CephCommands, context: LayoutContext): Executor {
  return async (entry, signal) => {
    const { layout, defaults, pools, unused } = poolLayoutBody.parse(entry.body);
    const call = { deadlineMs: callMs, signal };
    const facts = await readLayoutFacts(ceph(), context, call);
    // Once the default rule has changed, the step is completed, and a later decision undoes it if necessary.
    const hasEntered = facts.defaultRule === twoHostTarget.rule;
    const mayEnter =
      domainOfRule(facts.defaultRule) !== null && facts.defaultSize === fullSize && fitsTwoHosts(facts.osds);
    if (layout === "two-hosts" && !hasEntered && !mayEnter) {
      const reason = "the disks or the defaults for new pools changed after the conversion was planned";
      return { state: "abandoned", reason, cancelAcknowledged: false };
    }
    if (defaults) await (layout === "two-hosts" ? enterTwoHostDefaults : leaveTwoHostDefaults)(ceph(), call);
    // In a new cluster, the manager may have created its pool since the decision was made.
    const late = unused ? poolsToConvert(layout, (await readLayoutFacts(ceph(), context, call)).pools) : [];
    const names = new Set([...pools, ...late.filter(({ internal }) => internal).map(({ name }) => name)]);
    const target = targetOf(layout, facts.osds);
    for (const name of names) await applyTarget(ceph(), name, target, call);
    return done(entry.reason, { pools: [...names] });
  };
}
