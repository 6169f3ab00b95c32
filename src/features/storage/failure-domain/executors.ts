import { isRefusal } from "#ceph/command/arguments.ts";
import type { CallOptions, OsdTree } from "#ceph/command/commands.ts";
import { domainOfRule, type FailureDomain, ourRules } from "#ceph/plan/failure-domain.ts";
import { isCephsOwn, minSizeFor, replicaLimit } from "#ceph/plan/pool-profile.ts";
import { ruleAtLevel } from "#ceph/plan/rule-names.ts";
import { isOurParent, ourRoot, type Placement } from "#ceph/plan/topology.ts";
import { setDefaultCopies } from "#control/crush/copy-records.ts";
import { liveOsds, poolDefault } from "#control/crush/crush-facts.ts";
import { ensureRule } from "#control/crush/pool-layout.ts";
import {
  chooseTriesBody,
  failureDomainBody,
  kinds,
  poolProfileBody,
  topologyBody,
} from "#control/decisions.ts";
import type { Executor, Outcome } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import { type ExecutorDeps, withinLease } from "#control/engine/executor-deps.ts";
import { type RecheckDeps, whyOutdated } from "./recheck.ts";

export type CrushExecutorDeps = RecheckDeps & Pick<ExecutorDeps, "callMs">;

/** Carries out decisions about rules, copies and the tree: each step re-reads what it changes. */
export function crushExecutors(deps: CrushExecutorDeps): Record<string, Executor> {
  const { ceph, callMs } = deps;

  const failureDomain: Executor = async (entry, signal) => {
    const { pools: followers, poolStep, ...defaultStep } = failureDomainBody.parse(entry.body);
    const { from, to } = poolStep ?? defaultStep;
    const keepsDefault = poolStep !== undefined;
    const outdated = await whyOutdated(deps, { from, to, pools: followers, keepsDefault }, signal);
    if (outdated !== null) return { state: "abandoned", reason: outdated, cancelAcknowledged: true };
    if (keepsDefault) {
      const moved = await moveClassPools(followers ?? [], to, signal);
      return done(
        `the failure domain of existing pools was changed to ${to}; pools changed: ${moved.length}`,
        {
          pools: moved,
        },
      );
    }
    const call = withinLease(callMs, signal);
    const rule = await ceph().createReplicatedRule(ourRules[to], to, call);
    const rules = await ceph().crushRules(call);
    const before = rules.find((candidate) => candidate.name === ourRules[from])?.id;
    const current = await poolDefault(ceph(), "osd_pool_default_crush_rule", call);
    if (current !== rule && current !== before) {
      return {
        state: "abandoned",
        reason: "the default CRUSH rule was changed to a custom rule",
        cancelAcknowledged: true,
      };
    }
    await ceph().configSet("global", "osd_pool_default_crush_rule", String(rule), call);
    const ours = new Set(rules.filter(({ name }) => domainOfRule(name) !== null).map(({ id }) => id));
    const pools = (await ceph().pools(call)).filter(
      (pool) =>
        ours.has(pool.crushRule) &&
        pool.crushRule !== rule &&
        !pool.erasure &&
        (followers === undefined || followers.includes(pool.name)),
    );
    for (const pool of pools) await ceph().setPool(pool.name, "crush_rule", ourRules[to], call);
    const others = (followers ?? []).filter((name) => !pools.some((pool) => pool.name === name));
    const moved = [...pools.map((pool) => pool.name), ...(await moveClassPools(others, to, signal))];
    return done(`the failure domain is now ${to}; pools changed: ${moved.length}`, { pools: moved });
  };

  /** Gives pools with a managed rule the same rule for another failure domain. Returns the pools that changed. */
  async function moveClassPools(
    names: readonly string[],
    to: FailureDomain,
    signal: AbortSignal,
  ): Promise<string[]> {
    const moved: string[] = [];
    for (const name of names) {
      const call = withinLease(callMs, signal);
      const pool = (await ceph().pools(call)).find((candidate) => candidate.name === name);
      const current = (await ceph().crushRules(call)).find(({ id }) => id === pool?.crushRule)?.name ?? "";
      const rule = ruleAtLevel(current, to);
      if (rule === null || rule === current) continue;
      // Ceph fences a new CRUSH map by its version, so this step may outlast the lease.
      await ensureRule(ceph(), rule, { deadlineMs: 60_000, signal });
      await ceph().setPool(name, "crush_rule", rule, withinLease(callMs, signal));
      moved.push(name);
    }
    return moved;
  }

  const poolProfile: Executor = async (entry, signal) => {
    const {
      size,
      minSize,
      only,
      isRecorded,
      most = Number.POSITIVE_INFINITY,
    } = poolProfileBody.parse(entry.body);
    const call = withinLease(callMs, signal);
    if (only !== undefined) {
      for (const pool of await ceph().pools(call)) {
        if (!only.includes(pool.name) || pool.size > size) continue;
        await ceph().setPool(pool.name, "size", String(size), call);
        await ceph().setPool(pool.name, "min_size", String(minSize), call);
      }
      return done(`${only.join(", ")}: ${size} copies`);
    }
    // Ceph's permission for pools with one replica is granted for the profile that needs it, and is withdrawn when
    // the cluster leaves that profile. A permission that the operator set under another profile is kept.
    if (Math.min(size, most) === 1) await ceph().configSet("global", "mon_allow_pool_size_one", "true", call);
    else if ((await ceph().configGet("global", "osd_pool_default_size", call)) === "1")
      await ceph().configRemove("global", "mon_allow_pool_size_one", call);
    await setDefaultCopies(
      ceph(),
      { size, minSize, keepsOwnMinSize: true },
      isRecorded ? "cluster" : undefined,
      call,
    );
    // No pool of Ceph's own is given more copies than there are OSDs: it would stop to take writes.
    const live = liveOsds(await ceph().osdTree(call));
    const rules = await ceph().crushRules(call);
    const own = (await ceph().pools(call)).filter(({ name, applications }) => isCephsOwn(name, applications));
    for (const pool of own) {
      const rule = rules.find(({ id }) => id === pool.crushRule)?.name ?? "";
      const copies = Math.min(size, most, replicaLimit(rule, live));
      if (pool.size >= Math.min(copies, live.length)) continue;
      await ceph().setPool(pool.name, "size", String(copies), call);
      await ceph().setPool(pool.name, "min_size", String(Math.min(minSize, minSizeFor(copies))), call);
    }
    for (const pool of own.filter((one) => one.size > most)) {
      await ceph().setPool(pool.name, "size", String(most), { ...call, force: most === 1 });
      await ceph().setPool(pool.name, "min_size", String(minSizeFor(most)), call);
    }
    return done(`new pools keep ${size} copies`);
  };

  const topology: Executor = async (entry, signal) => {
    const body = topologyBody.parse(entry.body);
    const call = withinLease(callMs, signal);
    const tree = await ceph().osdTree(call);
    return body.op === "remove" ? removeBucket(body.bucket, tree, call) : placeHosts(body.places, tree, call);
  };

  const chooseTries: Executor = async (entry, signal) => {
    const { tries } = chooseTriesBody.parse(entry.body);
    // Ceph fences this one by the map's version, so it may outlast the lease: a busy host needs long for its three programs.
    const call = { deadlineMs: 60_000, signal };
    if ((await ceph().chooseTries(call)) < tries) await ceph().setChooseTries(tries, call);
    return done(`CRUSH now tries up to ${tries} times to place each copy`);
  };

  async function removeBucket(bucket: string, tree: OsdTree, call: CallOptions): Promise<Outcome> {
    if (tree.buckets.some(({ name }) => name === bucket)) {
      try {
        await ceph().run(["osd", "crush", "rm", bucket], call);
      } catch (error) {
        // Something was put into it since: Ceph itself guards that.
        if (!isRefusal(error, "ENOTEMPTY")) throw error;
        return {
          state: "abandoned",
          reason: `the CRUSH bucket ${bucket} is no longer empty`,
          cancelAcknowledged: false,
        };
      }
    }
    return done(`removed the empty CRUSH bucket ${bucket}`);
  }

  async function placeHosts(
    places: readonly Placement[],
    tree: OsdTree,
    call: CallOptions,
  ): Promise<Outcome> {
    const placed: string[] = [];
    const left: string[] = [];
    for (const { bucket, rack } of places) {
      const parent = tree.buckets.find(({ name, type }) => name === bucket && type === "host")?.parent;
      if (parent === undefined || !isOurParent(parent)) {
        left.push(`${bucket} was moved to ${parent ?? "no bucket"} in the CRUSH map in the meantime`);
        continue;
      }
      if (rack !== null) {
        // Answered with success when it is there already, wherever that is.
        await ceph().run(["osd", "crush", "add-bucket", rack, "rack"], call);
        await ceph().run(["osd", "crush", "move", rack, `root=${ourRoot}`], call);
      }
      const place = rack === null ? `root=${ourRoot}` : `rack=${rack}`;
      await ceph().run(["osd", "crush", "move", bucket, place], call);
      placed.push(`${bucket} is now in ${rack ?? ourRoot}`);
    }
    if (placed.length === 0) {
      return { state: "abandoned", reason: left.join(", "), cancelAcknowledged: false };
    }
    return done([...placed, ...left].slice(0, 10).join(", "));
  }

  return {
    [kinds.failureDomain]: failureDomain,
    [kinds.poolProfile]: poolProfile,
    [kinds.topology]: topology,
    [kinds.chooseTries]: chooseTries,
  };
}
