// Adds copies to the pools whose number of copies the owner has not chosen (docs/design/placement.md).
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { crushSettings, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { nextCopy } from "#ceph/plan/rising-copies.ts";
import { inClass } from "#ceph/plan/rule-names.ts";
import { fitsTwoHosts, type PoolTarget, poolsToConvert, twoHostTarget } from "#ceph/plan/two-hosts.ts";
import { followingPools, readCopyRecords, recordCopies } from "#control/crush/copy-records.ts";
import { type CrushState, readCrush } from "#control/crush/crush-facts.ts";
import { ensureRule } from "#control/crush/pool-layout.ts";
import { kinds } from "#control/decisions.ts";
import type { Executor, Proposal } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import { withinLease } from "#control/engine/executor-deps.ts";
import { listedPools } from "./copy-conditions.ts";
import { isBeingReplaced } from "./copy-hold.ts";
import { fittingRises, type Rise } from "./fitting-copies.ts";
import { isProvisional, type LayoutDeps } from "./layout-decisions.ts";
import { forecastChanges, groupLimitObstacles } from "./pool-forecast.ts";
import { applyTarget } from "./pool-target.ts";
import { completeCopies } from "./resize-steps.ts";

/** For the commands that only read, or that Ceph fences by the version of the CRUSH map. They may outlast the lease. */
const callMs = 60_000;
const mostReasons = 10;

const copiesBody = z.object({
  pools: z.array(z.object({ id: z.int(), rule: z.string(), size: z.int(), minSize: z.int() })).max(10_000),
});

interface RisePlan {
  readonly rises: readonly Rise[];
  /** True if a pool waits until Ceph has completed its present copies. */
  readonly isWaiting: boolean;
  readonly reasons: readonly string[];
}

/** The pools that get one more copy now. */
async function planRises(
  ceph: CephCommands,
  state: CrushState,
  deps: LayoutDeps,
  call: CallOptions,
): Promise<RisePlan> {
  const targets = await targetsOf(ceph, state, deps, call);
  const stay = (...reasons: string[]): RisePlan => ({ rises: [], isWaiting: false, reasons });
  if (targets.size === 0) return stay();
  if (Object.keys(deps.removals()).length > 0) return stay("no copy is added while a disk is being removed");
  const replaced = state.tree.osds.find(({ id }) => isBeingReplaced(id, deps.setting, deps.timeOfDay()));
  if (replaced !== undefined)
    return stay(`no copy is added while the disk of osd.${replaced.id} is being replaced`);
  const down = state.tree.osds.find(({ up, reweight, host }) => !up && reweight > 0 && host !== null);
  if (down !== undefined) return stay(`no copy is added while osd.${down.id} is down`);

  const snapshot = await deps.placement().read(call);
  const due = snapshot.pools.flatMap((pool): Rise[] => {
    const target = targets.get(pool.id);
    return target?.size === pool.size + 1 ? [{ pool, target }] : [];
  });
  // Clients would wait if a write needed more copies than are complete.
  const ready = due.filter(({ pool }) => completeCopies(pool) === pool.size);
  const waiting = due.filter((rise) => !ready.includes(rise));
  const { rises, unfit } = await fittingRises(ready, async (changes) => {
    const verdict = await forecastChanges(deps.placement(), snapshot, changes, call);
    return {
      ...verdict,
      obstacles: [...verdict.obstacles, ...(await groupLimitObstacles(ceph, verdict, call))],
    };
  });
  const reasons = [
    ...(waiting.length > 0
      ? [`the next copy of ${namesOf(waiting)} is added when the present copies are complete`]
      : []),
    ...unfit
      .slice(0, mostReasons)
      .map(({ pool, obstacle }) => `no copy of ${pool} is added, because ${obstacle}`),
  ];
  return { rises, isWaiting: waiting.length > 0, reasons };
}

/** The next layout of each pool that may get one, by the pool's ID. */
async function targetsOf(
  ceph: CephCommands,
  state: CrushState,
  deps: LayoutDeps,
  call: CallOptions,
): Promise<Map<number, PoolTarget>> {
  const facts = {
    osds: state.tree.osds.filter(({ host, awaitsZone }) => host !== null && !awaitsZone),
    defaultClass: state.defaultClass,
    level: parseDomainSpec(deps.setting(crushSettings.spec)).level,
    hasTwoHostLayout:
      state.defaultRule === twoHostTarget.rule &&
      fitsTwoHosts(inClass(state.tree.osds, state.defaultClass)) &&
      !isProvisional(deps),
  };
  const layouts = new Map(state.pools.map((pool) => [pool.name, pool]));
  const candidates = state.cephPools.flatMap((pool) => {
    const layout = layouts.get(pool.name);
    const target = layout === undefined ? null : nextCopy(layout, facts);
    return target === null ? [] : [{ ...pool, target }];
  });
  const following = candidates.length === 0 ? [] : await followingPools(ceph, candidates, call);
  const rising = candidates.filter(({ id }) => following.includes(id));
  const internal = state.cephPools.filter(({ name, applications }) => isCephsOwn(name, applications));
  const isIn = (pools: readonly { name: string }[], name: string) => pools.some((pool) => pool.name === name);
  // The profile is not planned in the layout for two hosts. Ceph's own pools rise there unless others wait for the owner.
  const takesInternal =
    facts.hasTwoHostLayout &&
    poolsToConvert(
      "two-hosts",
      state.pools.map((pool) => ({ ...pool, internal: isIn(internal, pool.name) })),
    ).every((pool) => pool.internal || isIn(rising, pool.name));
  const ours = candidates.filter(({ name }) => isIn(rising, name) || (takesInternal && isIn(internal, name)));
  return new Map(ours.map(({ id, target }) => [id, target]));
}

function namesOf(rises: readonly Rise[]): string {
  return listedPools(rises.map(({ pool }) => pool.name));
}

/** Proposes one more copy for every pool that can get one now. */
export async function copyProposals(
  ceph: CephCommands,
  state: CrushState,
  deps: LayoutDeps,
  call: CallOptions,
): Promise<{ readonly proposals: Proposal[]; readonly isWaiting: boolean }> {
  const { rises, isWaiting, reasons } = await planRises(ceph, state, deps, call);
  deps.explain("pool-copies", reasons);
  if (rises.length === 0) return { proposals: [], isWaiting };
  const body = { pools: rises.map(({ pool, target }) => ({ id: pool.id, ...target })) };
  const reason = `the disks can hold one more copy of ${namesOf(rises)}`;
  return { proposals: [{ kind: kinds.poolCopies, body, agent: null, reason, lane: "crush" }], isWaiting };
}

/** Adds the copies that are still right, and completes those that an interrupted run has begun. */
export function copiesExecutor(
  ceph: () => CephCommands,
  deps: LayoutDeps,
  leaseCallMs: () => number,
): Executor {
  return async (entry, signal) => {
    const call = { deadlineMs: callMs, signal };
    const decided = copiesBody.parse(entry.body).pools;
    const find = async (id: number) => (await ceph().pools(call)).find((pool) => pool.id === id);
    const raised: string[] = [];
    const raise = async ({ id, ...target }: (typeof decided)[number], from: number): Promise<void> => {
      const pool = await find(id);
      if (pool?.size !== from) return;
      const isRecorded = (await readCopyRecords(ceph(), call))(id) === target.size - 1;
      if (!isRecorded && !isCephsOwn(pool.name, pool.applications)) return;
      if (target.rule === twoHostTarget.rule) await ensureRule(ceph(), target.rule, call);
      const change = withinLease(leaseCallMs, signal);
      await applyTarget(ceph(), pool.name, target, change, true);
      if (isRecorded) await recordCopies(ceph(), id, target.size, change);
      raised.push(pool.name);
    };
    // An interrupted pool has its new size, but may lack its rule or minimum size, so it comes first.
    for (const step of decided) await raise(step, step.size);

    const state = await readCrush(ceph(), call);
    const { rises = [] } = typeof state === "string" ? {} : await planRises(ceph(), state, deps, call);
    for (const step of decided) {
      const target = rises.find(({ pool }) => pool.id === step.id)?.target;
      if (target?.size === step.size && target.rule === step.rule) await raise(step, step.size - 1);
    }
    if (raised.length > 0) return done(`${listedPools(raised)} got one more copy`, { pools: raised });
    const reason = "the disks or the pools changed after the copy was planned";
    return { state: "abandoned", reason, cancelAcknowledged: false };
  };
}
