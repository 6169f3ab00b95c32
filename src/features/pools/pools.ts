import { z } from "zod";
import type { Shape } from "../../api/contract/shape.ts";
import type { CallOptions, CephCommands, Pool } from "../../ceph/command/commands.ts";
import { whileRefused } from "../../ceph/command/while-refused.ts";
import { fullSize, minSizeFor } from "../../ceph/plan/pool-profile.ts";
import { isCephsOwn, liveOsds, poolDefault } from "../../control/crush-facts.ts";
import { specFor } from "../../control/placed-spec.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import { defineJob } from "../../node/define-job.ts";
import type { JobTools } from "../../node/jobs.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { placeable, placesOf } from "../../node/pool-places.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { type PoolRow, type poolRequest, type ReplicasPlan, replicasRequest } from "./contract.ts";

const callMs = 30_000;
/** Monitors heed a setting some moments after it was made. */
const heedMs = 15_000;
const heedLookMs = 500;

/** Pools as Ceph has them now, in the order of their names. */
export async function listPools(cluster: MemberContext, signal: AbortSignal): Promise<PoolRow[]> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const [pools, rules, usage] = await Promise.all([
    ceph.pools(call),
    ceph.crushRules(call),
    usageOf(ceph, call),
  ]);
  const ruleNames = new Map(rules.map(({ id, name }) => [id, name]));
  return pools
    .map(({ name, size, crushRule, minSize, pgNum, erasure, applications }) => ({
      ...{ pool: name, size, crush_rule: ruleNames.get(crushRule) ?? String(crushRule), min_size: minSize },
      ...{ pg_num: pgNum, erasure, applications, bytes: usage?.get(name) ?? null },
    }))
    .sort((a, b) => (a.pool < b.pool ? -1 : 1));
}

/** Only a manager can tell. */
export async function usageOf(
  ceph: CephCommands,
  call: CallOptions,
): Promise<ReadonlyMap<string, number> | null> {
  if (!(await ceph.mgrStat(call)).available) return null;
  return ceph.poolUsage(call).catch(() => null);
}

/** Throws NAME_TAKEN, DATA_LOSS_UNCONFIRMED, OSD_NEEDED, what Ceph refuses. */
export async function createPool(
  cluster: MemberContext,
  { name, size, pg_num, application, confirmed }: Shape<typeof poolRequest>,
  signal: AbortSignal,
): Promise<PoolRow> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  if ((await ceph.pools(call)).some((pool) => pool.name === name)) {
    throw new MicrocephError("NAME_TAKEN", `pool ${name} already exists`, { data: { pool: name } });
  }
  checkSize(size, confirmed, `the pool ${name} would have`);
  await makePools(ceph, [name], { size, pgNum: pg_num, application }, call);
  const made = (await listPools(cluster, signal)).find(({ pool }) => pool === name);
  if (made === undefined)
    throw new MicrocephError("NOT_FOUND", `pool ${name} was removed while it was being created`);
  return made;
}

/** Throws DATA_LOSS_UNCONFIRMED. */
export function checkSize(size: number | undefined, confirmed: boolean, what: string): void {
  if (size === 1 && !confirmed) throw singleCopy(what);
}

/**
 * Make those of the pools that are not there, and have them as they are wanted: all of them, or none. Throws OSD_NEEDED
 * before anything is made. @returns those that are new
 */
export async function makePools(
  ceph: CephCommands,
  names: readonly string[],
  wanted: {
    readonly size: number | undefined;
    readonly pgNum?: number | undefined;
    readonly application: string;
  },
  call: CallOptions,
): Promise<readonly string[]> {
  const { size, application } = wanted;
  const there = (await ceph.pools(call)).map(({ name }) => name);
  const missing = names.filter((name) => !there.includes(name));
  const pgNum = await placeable(ceph, { count: missing.length, size, pgNum: wanted.pgNum }, call);
  try {
    if (size === 1) await ceph.configSet("global", "mon_allow_pool_size_one", "true", call);
    for (const name of names) {
      // What was asked for stays so.
      const groups = { pgNum, fixed: wanted.pgNum !== undefined };
      if (missing.includes(name)) await ceph.createPool(name, { ...call, ...groups });
      if (size !== undefined) await setSize(ceph, name, size, call);
      await ceph.enableApplication(name, application, call);
    }
  } catch (error) {
    if (isMicrocephError(error)) await unmakePools(ceph, missing);
    throw error;
  }
  return missing;
}

/** Take back what was made just now; what cannot be, as when Ceph stops answering, is used by the next try. */
export async function unmakePools(ceph: CephCommands, names: readonly string[]): Promise<void> {
  const signal = AbortSignal.timeout(callMs);
  const undo = async (): Promise<void> => {
    const made = (await ceph.pools({ deadlineMs: callMs, signal })).filter(({ name }) =>
      names.includes(name),
    );
    if (made.length === 0) return;
    const doomed = made.map(({ name, id }) => ({ pool: name, id }));
    await deletePools(ceph, doomed, { memory: null, remember: () => undefined, signal });
  };
  await undo().catch(() => undefined);
}

function singleCopy(what: string): MicrocephError {
  return new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `${what} a single copy, so one disk failure would lose data`,
  );
}

/** One copy needs Ceph's permission, which is heeded a moment after it was given. */
async function setSize(ceph: CephCommands, pool: string, size: number, call: CallOptions): Promise<void> {
  const attempt = (): Promise<void> =>
    ceph.setPool(pool, "size", String(size), { ...call, force: size === 1 });
  await (size === 1 ? onceHeeded(attempt, call) : attempt());
  await ceph.setPool(pool, "min_size", String(minSizeFor(size)), call);
}

function onceHeeded<T>(act: () => Promise<T>, { signal }: CallOptions): Promise<T> {
  return whileRefused(["EPERM"], act, { deadlineMs: heedMs, intervalMs: heedLookMs, signal });
}

/**
 * Throws NOT_FOUND, POOL_NEEDED, DATA_LOSS_UNCONFIRMED: what keeps a pool from being removed. @returns its number, by
 * which the one that is meant is known
 */
export async function checkPoolRemoval(
  cluster: MemberContext,
  name: string,
  confirmed: boolean,
  signal: AbortSignal,
): Promise<number> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const pool = (await ceph.pools(call)).find((one) => one.name === name);
  if (pool === undefined) throw noPool(name);
  const { fileSystems } = await ceph.mdsStat(call);
  // By the names that ours and Ceph's own command give them; a pool may have been added by hand.
  const own = fileSystems.filter((fileSystem) => name.startsWith(`cephfs.${fileSystem}.`));
  const user = isCephsOwn(name, pool.applications)
    ? "Ceph itself"
    : pool.applications.includes("rgw") && specFor("rgw", cluster.document.view().services) !== null
      ? "the S3 gateways"
      : pool.applications.includes("cephfs") && fileSystems.length > 0
        ? `a file system (${(own.length > 0 ? own : fileSystems).join(", ")})`
        : null;
  if (user !== null) throw new MicrocephError("POOL_NEEDED", `the pool ${name} is used by ${user}`);
  if (confirmed) return pool.id;
  const bytes = (await usageOf(ceph, call))?.get(name);
  const held = bytes === undefined ? "all its data" : `its ${bytes} bytes of data`;
  throw new MicrocephError("DATA_LOSS_UNCONFIRMED", `removing pool ${name} would delete ${held}`, {
    data: { pool: name, bytes: bytes ?? null },
  });
}

const noPool = (pool: string): MicrocephError =>
  new MicrocephError("NOT_FOUND", `there is no pool ${pool}`, {
    hint: "Run `microceph pool list` to see the pools.",
    data: { pool },
  });

const deletion = "mon_allow_pool_delete";

/** The job of `pool remove`. */
export const removePoolJob = defineJob({
  kind: "pool.remove",
  request: z.object({ pool: z.string(), id: z.int() }),
  needs: "ceph",
  run: async ({ pool, id }, work) => {
    work.report(30, `removing pool ${pool}`);
    await deletePools(work.ceph, [{ pool, id }], work);
    return { pool };
  },
});

/**
 * Remove pools as part of a job. Ceph's own lock against it is opened for the moment, and what was said about it
 * before is remembered first: cut off, it is put back by the next run.
 */
export async function deletePools(
  ceph: CephCommands,
  doomed: readonly { readonly pool: string; readonly id: number }[],
  tools: Pick<JobTools, "memory" | "remember" | "signal">,
): Promise<void> {
  const call = { deadlineMs: callMs, signal: tools.signal };
  const kept = tools.memory as { before: string | null } | null;
  const before = kept === null ? ((await ceph.configGet("mon", deletion, call)) ?? null) : kept.before;
  if (kept === null) tools.remember({ before });
  try {
    for (const { pool, id } of doomed) {
      // Another one of this name may have been made since this was asked for.
      if (!(await ceph.pools(call)).some((one) => one.name === pool && one.id === id)) continue;
      await ceph.configSet("mon", deletion, "true", call);
      const words = ["osd", "pool", "delete", pool, pool, "--yes-i-really-really-mean-it"];
      await onceHeeded(() => ceph.run(words, call), call);
    }
  } finally {
    if (before === null) await ceph.configRemove("mon", deletion, call);
    else await ceph.configSet("mon", deletion, before, call);
  }
}

/** What another number of copies means: changes nothing. Throws NOT_FOUND, USAGE. */
export async function planReplicas(
  cluster: MemberContext,
  asked: Pick<Shape<typeof replicasRequest>, "pools" | "size" | "follow_default">,
  signal: AbortSignal,
): Promise<ReplicasPlan> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const [pools, rules, tree, usage] = await Promise.all([
    ceph.pools(call),
    ceph.crushRules(call),
    ceph.osdTree(call),
    usageOf(ceph, call),
  ]);
  const named = asked.pools.filter((name) => name !== "" && name !== "*");
  const missing = named.find((name) => !pools.some((pool) => pool.name === name));
  if (missing !== undefined) throw noPool(missing);
  const everything = asked.pools.includes("*");
  const chosen = pools.filter(({ name, erasure }) => (everything && !erasure) || named.includes(name));
  const coded = chosen.find(({ erasure }) => erasure);
  if (coded !== undefined) {
    throw new MicrocephError("USAGE", `${coded.name} is erasure-coded, so its size cannot be changed`);
  }
  const { size } = asked;
  const row = (pool: Pool): ReplicasPlan["pools"][number] => {
    const rule = rules.find(({ id }) => id === pool.crushRule);
    const domain = rule?.failureDomain ?? "osd";
    const stored = usage?.get(pool.name);
    return {
      ...{ pool: pool.name, from: pool.size, to: size, crush_rule: rule?.name ?? String(pool.crushRule) },
      ...{ failure_domain: domain, places: placesOf(liveOsds(tree), domain), pg_num: pool.pgNum },
      bytes: usage === null ? null : (stored ?? 0) * (size - pool.size),
    };
  };
  const rows = chosen.map(row);
  const live = liveOsds(tree).length;
  // MicroCloud names pools as it grows; as it shrinks it sends the number of disks, which no new pool could place.
  const follows = asked.follow_default === true;
  const isTooWide = follows && !everything && size > Math.max(fullSize, placesOf(liveOsds(tree), "host"));
  const isRaised =
    follows && size <= fullSize && size > (await poolDefault(ceph, "osd_pool_default_size", call));
  const isDefault =
    asked.follow_default !== false && !isTooWide && (everything || named.length === 0 || isRaised);
  const warnings = [
    ...(isTooWide
      ? [`the cluster has fewer than ${size} hosts, so the default for new pools is unchanged`]
      : []),
    ...rows.filter(({ to }) => to === 1).map(({ pool }) => `${pool} would have a single copy`),
    ...(isDefault && rows.length === 0 && live < size
      ? [`only ${live} OSDs are running, but new pools would need ${size}`]
      : []),
  ];
  return {
    ...{ size, min_size: minSizeFor(size), default: isDefault, pools: rows, warnings },
  };
}

/** Throws OSD_NEEDED, DATA_LOSS_UNCONFIRMED: what keeps it from being done. */
export async function checkReplicas(
  cluster: MemberContext,
  asked: Shape<typeof replicasRequest>,
  signal: AbortSignal,
): Promise<void> {
  const plan = await planReplicas(cluster, asked, signal);
  const narrow = plan.pools.find(({ to, from, places }) => to > from && to > places);
  if (narrow !== undefined) {
    const { pool, to, failure_domain: domain, places } = narrow;
    throw new MicrocephError(
      "OSD_NEEDED",
      `${to} copies of ${pool} need ${to} ${domain}s with running OSDs, but the cluster has ${places}`,
      { data: { pool } },
    );
  }
  const added = plan.pools.reduce((sum, { bytes }) => sum + Math.max(0, bytes ?? 0), 0);
  const { bytes } = await commandsOf(cluster).status({ deadlineMs: callMs, signal });
  if (added > bytes.available) {
    throw new MicrocephError(
      "OSD_NEEDED",
      `the new copies need ${added} bytes, but only ${bytes.available} are free`,
    );
  }
  // Scripts ask this of a new cluster, whose only pool holds the managers' device metrics.
  const single = plan.pools.find(({ pool, to, from }) => to === 1 && from > 1 && pool !== ".mgr");
  if (single !== undefined && !asked.confirmed) throw singleCopy(`${single.pool} would have`);
}

/** The job of `pool set-rf`. Run again it does what is left. */
export const setReplicasJob = defineJob({
  kind: "pool.replicas",
  request: replicasRequest,
  needs: "ceph",
  run: async (asked, { cluster, ceph, signal, report }) => {
    const call = { deadlineMs: callMs, signal };
    const plan = await planReplicas(cluster, asked, signal);
    const { size, pools } = plan;
    if (size === 1) await ceph.configSet("global", "mon_allow_pool_size_one", "true", call);
    if (plan.default) {
      await ceph.configSet("global", "osd_pool_default_size", String(size), call);
      await ceph.configSet("global", "osd_pool_default_min_size", String(minSizeFor(size)), call);
    }
    for (const [index, { pool }] of pools.entries()) {
      report(Math.floor((100 * index) / pools.length), `setting ${pool} to ${size} copies`);
      await setSize(ceph, pool, size, call);
    }
    return plan;
  },
});
