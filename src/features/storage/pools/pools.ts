import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { readSnapshot } from "#ceph/placement/read-snapshot.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { forgetCopies } from "#control/crush/copy-records.ts";
import { desiredSpec } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { withoutDownReplicas } from "#features/storage/capacity/stored-bytes.ts";
import { counted } from "#ids/counted.ts";
import { defineJob, type Remembers } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";
import type { KnowsServices, ReadsDocument, RunsCephCommands } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { type PoolRow, poolEndpoints } from "./contract.ts";
import { companionOf, ownerIdOf } from "./data-companion.ts";
import { type MaySkip, type ReadsImages, refuseDependentImages } from "./dependent-images.ts";
import { oncePermitted } from "./pool-target.ts";

const callTimeoutMs = 30_000;

/** Ceph's current pools, sorted by name. */
export async function listPools(cluster: RunsCephCommands, signal: AbortSignal): Promise<PoolRow[]> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callTimeoutMs, signal };
  const [pools, rules, usage] = await Promise.all([
    ceph.pools(call),
    ceph.crushRules(call),
    usageOf(ceph, call),
  ]);
  const ruleNames = new Map(rules.map(({ id, name }) => [id, name]));
  const classOf = (rule: number): Pick<PoolRow, "class"> => {
    const deviceClass = rules.find(({ id }) => id === rule)?.deviceClass;
    return deviceClass === undefined ? {} : { class: deviceClass };
  };
  return pools
    .map(({ name, size, crushRule, minSize, pgNum, erasure, applications }) => ({
      pool: name,
      size,
      crush_rule: ruleNames.get(crushRule) ?? String(crushRule),
      min_size: minSize,
      pg_num: pgNum,
      erasure,
      ...classOf(crushRule),
      applications,
      bytes: usage?.get(name) ?? null,
    }))
    .sort((a, b) => (a.pool < b.pool ? -1 : 1));
}

/** The bytes that each pool stores; null without a manager, which alone reports them. */
export async function usageOf(
  ceph: CephCommands,
  call: CallOptions,
): Promise<ReadonlyMap<string, number> | null> {
  if (!(await ceph.mgrStat(call)).available) return null;
  const read = async (): Promise<ReadonlyMap<string, number>> => {
    if ((await ceph.osdTree(call)).osds.every(({ up }) => up)) return ceph.poolUsage(call);
    const reported = await readSnapshot(ceph, { ...call, brief: true });
    const { pools } = await withoutDownReplicas(ceph, reported, call);
    return new Map(pools.map(({ name, storedBytes }) => [name, storedBytes]));
  };
  return read().catch(() => null);
}

/** Throws DATA_LOSS_UNCONFIRMED. */
export function checkSize(size: number | undefined, confirmed: boolean, what: string): void {
  if (size !== 1 || confirmed) return;
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `${what} a single copy, so one disk failure would lose data`,
  );
}

/**
 * Deletes pools that were just created. If that fails, for example because Ceph stops answering, the next attempt
 * reuses them.
 */
export async function deleteCreatedPools(ceph: CephCommands, names: readonly string[]): Promise<void> {
  const signal = AbortSignal.timeout(callTimeoutMs);
  const undo = async (): Promise<void> => {
    const created = (await ceph.pools({ deadlineMs: callTimeoutMs, signal })).filter(({ name }) =>
      names.includes(name),
    );
    if (created.length === 0) return;
    const doomed = created.map(({ name, id }) => ({ pool: name, id }));
    await deletePools(ceph, doomed, { memory: null, remember: () => undefined, signal });
  };
  await undo().catch(() => undefined);
}

/**
 * Checks that a pool may be removed. Throws NOT_FOUND, POOL_NEEDED, DATA_LOSS_UNCONFIRMED.
 * @returns the pool's ID, which distinguishes it from a later pool with the same name, the data pool that is removed
 * with it, the pools whose images could not be checked, and the images that clients have open
 */
export async function checkPoolRemoval(
  cluster: ReadsDocument & KnowsServices & RunsCephCommands & ReadsImages,
  name: string,
  confirmed: boolean,
  signal: AbortSignal,
  maySkip: MaySkip = () => false,
): Promise<{
  readonly id: number;
  readonly companions: { pool: string; id: number }[];
  readonly unchecked: string[];
  readonly open: string[];
}> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callTimeoutMs, signal };
  const pools = await ceph.pools(call);
  const pool = pools.find((one) => one.name === name);
  if (pool === undefined) throw noPool(name);
  const owner = pools.find(({ id }) => id === ownerIdOf(pool));
  if (owner !== undefined) {
    throw new MicrocephError(
      "POOL_NEEDED",
      `the pool ${name} holds the data of the images in ${owner.name}`,
      {
        hint: `\`microceph pool remove ${owner.name}\` removes both pools.`,
      },
    );
  }
  const { fileSystems } = await ceph.mdsStat(call);
  // Our command and Ceph's both name a file system's pools in this way. A pool with another name may have been added by
  // hand.
  const own = fileSystems.filter((fileSystem) => name.startsWith(`cephfs.${fileSystem}.`));
  const service = cluster.deps.cephNode.kinds.services.find(
    (kind) =>
      pool.applications.includes(kind.poolApplication ?? "") &&
      desiredSpec(kind, cluster.document.view().services) !== null,
  );
  const user = isCephsOwn(name, pool.applications)
    ? "Ceph itself"
    : service !== undefined
      ? `the ${service.title}s`
      : pool.applications.includes("cephfs") && fileSystems.length > 0
        ? `a file system (${(own.length > 0 ? own : fileSystems).join(", ")})`
        : null;
  if (user !== null) throw new MicrocephError("POOL_NEEDED", `the pool ${name} is used by ${user}`);
  const companion = companionOf(pools, name);
  const doomed = companion === undefined ? [pool] : [pool, companion];
  const deletion = { subject: `the pool ${name}`, doomed, pools, maySkip };
  const { unchecked, copies, open } = await refuseDependentImages(cluster, deletion, signal);
  const companions = companion ? [{ pool: companion.name, id: companion.id }] : [];
  if (confirmed) return { id: pool.id, companions, unchecked, open };
  const notable = [
    ...(copies.length > 0 ? [`this site's copy of ${counted(copies.length, "mirrored image")}`] : []),
    ...(open.length > 0 ? [`${counted(open.length, "image")} that clients have mapped or open`] : []),
  ];
  const including = notable.length === 0 ? "" : `, including ${notable.join(" and ")}`;
  const bytes = (await usageOf(ceph, call))?.get(companion?.name ?? name);
  const held = bytes === undefined ? "all its data" : `its ${bytes} bytes of data`;
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `removing pool ${name} would delete ${companion ? `the pool ${companion.name} and ` : ""}${held}${including}`,
    {
      data: { pool: name, bytes: bytes ?? null },
    },
  );
}

export const noPool = (pool: string): MicrocephError =>
  new MicrocephError("NOT_FOUND", `there is no pool ${pool}`, {
    hint: "Run `microceph pool list` to see the pools.",
    data: { pool },
  });

const allowDeleteOption = "mon_allow_pool_delete";

const storedPool = z.object({ pool: z.string(), id: z.int() });

/** The pools whose images the request could not check, and skipped with `force`. The job may skip no others. */
export const uncheckedPools = z.array(z.string()).default([]);

/** The value of `mon_allow_pool_delete` that the job restores. */
export const deletionMemory = z.object({ before: z.string().nullable() }).catch({ before: null });

/** The job of `pool remove`. */
export const removePoolJob = defineJob({
  kind: "pool.remove",
  request: storedPool.extend({
    companions: z.array(storedPool).default([]),
    unchecked: uncheckedPools,
    /** The open images that the request has accepted with `force`. */
    open: z.array(z.string()).default([]),
  }),
  result: poolEndpoints.removePool.result,
  memory: deletionMemory,
  needs: "ceph",
  run: async ({ pool, id, companions, unchecked, open }, work) => {
    const { ceph, cluster, signal } = work;
    const call = { deadlineMs: callTimeoutMs, signal };
    const current = (await ceph.pools(call)).find((one) => one.id === id);
    const check = async (): Promise<void> => {
      if (current === undefined) return;
      if (current.name !== pool) throw noPool(pool);
      // After a crash, the pool may have gained users since the request.
      await checkPoolRemoval(cluster, pool, true, signal, (other) => [...unchecked, ...open].includes(other));
    };
    await check().catch(async (error: unknown) => {
      // An interrupted run may have left Ceph's protection against deletion disabled.
      if (work.isResumed) await deletePools(ceph, [], work);
      throw error;
    });
    work.report(30, `removing pool ${pool}`);
    await deletePools(ceph, [{ pool, id }, ...companions], work);
    if (!(await ceph.pools(call)).some(({ name }) => name === pool))
      work.daemon.notifyStorageRemoved({ kind: "pool", name: pool, poolIds: [id] });
    return { pool, ...(unchecked.length > 0 && { unchecked }), ...(open.length > 0 && { open }) };
  },
});

/**
 * Deletes pools as part of a job. Ceph's protection against that is disabled temporarily. Its previous setting is
 * stored first, so that the next run restores it after an interruption.
 */
export async function deletePools(
  ceph: CephCommands,
  doomed: readonly { readonly pool: string; readonly id: number }[],
  tools: Pick<JobTools, "signal"> & Remembers<z.infer<typeof deletionMemory>>,
): Promise<void> {
  const call = { deadlineMs: callTimeoutMs, signal: tools.signal };
  const stored = tools.memory;
  const before =
    stored === null ? ((await ceph.configGet("mon", allowDeleteOption, call)) ?? null) : stored.before;
  if (stored === null) tools.remember({ before });
  try {
    for (const { pool, id } of doomed) {
      // Another pool with this name may have been created since the request.
      if (!(await ceph.pools(call)).some((one) => one.name === pool && one.id === id)) continue;
      await ceph.configSet("mon", allowDeleteOption, "true", call);
      const args = ["osd", "pool", "delete", pool, pool, "--yes-i-really-really-mean-it"];
      await oncePermitted(() => ceph.run(args, call), call);
    }
    const ids = doomed.map(({ id }) => id);
    // Any error: Ceph never uses an ID again, so a record that stays has no effect.
    await forgetCopies(ceph, ids, call).catch(() => undefined);
  } finally {
    if (before === null) await ceph.configRemove("mon", allowDeleteOption, call);
    else await ceph.configSet("mon", allowDeleteOption, before, call);
  }
}
