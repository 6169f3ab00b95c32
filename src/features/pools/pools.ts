import { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { isCephsOwn } from "../../control/crush/crush-facts.ts";
import { desiredSpec } from "../../control/services/service-kind.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { defineJob } from "../../node/define-job.ts";
import type { JobTools } from "../../node/jobs.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import type { PoolRow } from "./contract.ts";
import { oncePermitted } from "./pool-target.ts";

const callMs = 30_000;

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

/** Throws DATA_LOSS_UNCONFIRMED. */
export function checkSize(size: number | undefined, confirmed: boolean, what: string): void {
  if (size !== 1 || confirmed) return;
  throw new MicrocephError(
    "DATA_LOSS_UNCONFIRMED",
    `${what} a single copy, so one disk failure would lose data`,
  );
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
  if (confirmed) return pool.id;
  const bytes = (await usageOf(ceph, call))?.get(name);
  const held = bytes === undefined ? "all its data" : `its ${bytes} bytes of data`;
  throw new MicrocephError("DATA_LOSS_UNCONFIRMED", `removing pool ${name} would delete ${held}`, {
    data: { pool: name, bytes: bytes ?? null },
  });
}

export const noPool = (pool: string): MicrocephError =>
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
      await oncePermitted(() => ceph.run(words, call), call);
    }
  } finally {
    if (before === null) await ceph.configRemove("mon", deletion, call);
    else await ceph.configSet("mon", deletion, before, call);
  }
}
