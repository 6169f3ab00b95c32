import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { whileRefused } from "#ceph/command/while-refused.ts";
import type { Change } from "#ceph/placement/changes.ts";
import { ruleChanges } from "#ceph/placement/managed-rules.ts";
import { type PoolTarget, targetForSize, twoHostTarget } from "#ceph/plan/two-hosts.ts";
import { dropUpmaps, ensureRule, type LayoutContext, layoutPools } from "#control/crush/pool-layout.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";

/** The monitors apply a configuration option some moments after it was set. */
const optionDelayMs = 15_000;
const optionPollMs = 500;

/** Repeats a command that Ceph forbids until the option that allows it has reached the monitors. */
export function oncePermitted<T>(act: () => Promise<T>, { signal }: CallOptions): Promise<T> {
  return whileRefused(["EPERM"], act, { deadlineMs: optionDelayMs, intervalMs: optionPollMs, signal });
}

/** What `applyTarget` does to an existing pool, as changes for the placement model. */
export function targetChanges(pool: string, target: PoolTarget): Change[] {
  const clearUpmaps = target.rule === twoHostTarget.rule;
  return [...ruleChanges(target.rule), { kind: "set-pool", pool, ...target, clearUpmaps }];
}

/**
 * Gives a pool its rule, size and minimum size. Idempotent. A pool that no longer exists is skipped. The size grows before
 * the rule changes, and shrinks afterwards. So if Ceph refuses a step, no pool is left on the two-host rule with too few
 * replicas to reach the second host.
 */
export async function applyTarget(
  ceph: CephCommands,
  name: string,
  { rule, size, minSize }: PoolTarget,
  call: CallOptions,
  onlyRaise = false,
): Promise<void> {
  const pool = (await ceph.pools(call)).find((candidate) => candidate.name === name);
  // Somebody else may have raised the pool further since this change was planned.
  if (pool === undefined || (onlyRaise && pool.size > size)) return;
  const current = (await ceph.crushRules(call)).find(({ id }) => id === pool.crushRule)?.name;
  const resize = async (): Promise<void> => {
    const set = (): Promise<void> => ceph.setPool(name, "size", String(size), { ...call, force: size === 1 });
    await (size === 1 ? oncePermitted(set, call) : set());
  };
  if (current !== rule) await ensureRule(ceph, rule, call);
  if (size > pool.size) await resize();
  if (current !== rule) await ceph.setPool(name, "crush_rule", rule, call);
  if (rule === twoHostTarget.rule) await dropUpmaps(ceph, pool.id, call);
  if (size < pool.size) await resize();
  // Ceph resets the minimum size when the size changes.
  if (pool.size !== size || pool.minSize !== minSize)
    await ceph.setPool(name, "min_size", String(minSize), call);
}

/** Sets the number of replicas. The pool keeps its rule, unless that is the two-host rule. */
export async function resizePool(
  ceph: CephCommands,
  name: string,
  size: number,
  call: CallOptions,
  onlyRaise = false,
): Promise<void> {
  const [pools, rules, tree] = await Promise.all([
    ceph.pools(call),
    ceph.crushRules(call),
    ceph.osdTree(call),
  ]);
  const pool = layoutPools(pools, rules).find((candidate) => candidate.name === name);
  if (pool === undefined) return;
  await applyTarget(ceph, name, targetForSize(pool.rule, size, tree.osds), call, onlyRaise);
}

export function layoutContextOf({ document, journal }: KnowsMembers): LayoutContext {
  return {
    members: () => [...journal.members()],
    setting: (name) => document.view().settings[name],
    removals: () => document.view().removals,
  };
}
