// Ceph keeps the data of a deleted or overwritten object for two to three hours, so that running downloads can finish.
// A cluster that is short of space cannot wait for that.

import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { adminConnection } from "#ceph/command/rbd.ts";
import { query } from "#ceph/command/schemas.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { deletedObjectsFact } from "#features/storage/capacity/deleted-objects.ts";
import { readRaises } from "#features/storage/capacity/full-ratio.ts";
import { hasCode } from "#health/condition.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import { placedOn } from "#node/services/placed-report.ts";
import { dataPool, gatewayPools, logPool } from "./gateway-pools.ts";
import { s3Kind } from "./kind.ts";
import { isAdminBlocked, runRadosgwAdmin } from "./radosgw-admin.ts";

const callTimeoutMs = 10_000;
/** A collector that is killed leaves one queue locked for this long. Ceph's default is an hour. */
const queueLockSeconds = 300;
/** The default of rgw_gc_obj_min_wait. */
const defaultWaitSeconds = 7200;
const collectionTimeoutMs = 3_600_000;
const minIntervalMs = 15_000;
const retryMs = 120_000;
/** Until writes stop, less than this fraction of the disk space does not justify interrupting a download. */
const worthwhileFraction = 0.001;

const poolUsage = z.object({
  pools: z.array(
    z.object({ name: z.string(), stats: z.object({ stored: z.number(), objects: z.number() }) }),
  ),
});

/** Each method starts a process. */
export interface Garbage {
  measureBytes(signal: AbortSignal): Promise<number>;
  collect(signal: AbortSignal): Promise<unknown>;
}

/** Reports and frees the space of deleted objects while their pool is nearly full. An idle cluster starts no process. */
export function garbageReconciler(member: MemberContext, garbage: Garbage = garbageOf(member)): Reconciler {
  /** `usage` is the data pool's usage before the last attempt; null if that attempt has left work to do. */
  let last: { readonly mode: string; readonly usage: string | null; readonly nextAt: number } | null = null;
  const publish = (bytes: number): void =>
    member.reconcilers.report(deletedObjectsFact, bytes > 0 ? { pool: dataPool, bytes } : null);

  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephView, deps } = member;
    const { health } = cephView;
    if (health === null || health.answers === false) return;
    const pool = cephView.maps.pools.find(({ name }) => name === dataPool);
    const lacksSpace =
      hasCode(health.checks, "OSD_NEARFULL", "OSD_BACKFILLFULL", "OSD_FULL") &&
      (pool?.isNearlyFull || pool?.isFull);
    if (!lacksSpace || !isCollector(member) || (await isPostponed(member, signal))) {
      if (last !== null) publish(0);
      last = null;
      return;
    }
    const [ceph, call] = [commandsOf(member), { deadlineMs: callTimeoutMs, signal }];
    const isUrgent = pool?.isFull || (await readRaises(ceph, call)).length > 0;
    const mode = isAdminBlocked(cephView.maps.pools) ? "blocked" : isUrgent ? "urgent" : "early";
    const { pools } = await query(ceph, ["df"], poolUsage, call);
    const usage = JSON.stringify(pools.filter(({ name }) => name === dataPool));
    if (last?.mode === mode && (last.usage === usage || deps.steadyNow() < last.nextAt)) return;

    last = { mode, usage: null, nextAt: deps.steadyNow() + retryMs };
    const negligibleBytes = mode === "early" ? health.usage.totalBytes * worthwhileFraction : 0;
    const measure = async (): Promise<number> => {
      const measured = await garbage.measureBytes(signal);
      const bytes = measured > negligibleBytes ? measured : 0;
      publish(bytes);
      return bytes;
    };
    const bytes = await measure();
    if (bytes > 0 && mode !== "blocked") {
      deps.log.info({ bytes }, "freeing the space of deleted S3 objects early");
      await garbage.collect(signal);
      cephView.refresh();
      // `gc process` also succeeds if it has skipped a queue that another collector has locked.
      if ((await measure()) === bytes) return;
    }
    last = { mode, usage, nextAt: deps.steadyNow() + minIntervalMs };
  };
  return { triggers: [], failureMessage: "could not free the space of deleted S3 objects", run };
}

/** Whether the operator has stopped or delayed the collection, for example to rescue objects that were deleted. */
async function isPostponed(member: MemberContext, signal: AbortSignal): Promise<boolean> {
  const call = { deadlineMs: callTimeoutMs, signal };
  return (await commandsOf(member).configDump(call)).some(
    ({ name, value }) =>
      (name === "rgw_enable_gc_threads" && value === "false") ||
      (name === "rgw_gc_obj_min_wait" && Number(value) > defaultWaitSeconds),
  );
}

/** The gateways' hosts collect, or else the leader. Ceph locks each queue, so several collectors can run at once. */
function isCollector(member: MemberContext): boolean {
  const exists = (pool: string): boolean => member.cephView.maps.pools.some(({ name }) => name === pool);
  if (!exists(dataPool) || !exists(logPool) || isGuest(member.journal.entries())) return false;
  const hosts = placedOn(member, s3Kind).flatMap(([{ id, alive }, gateway]) => (alive && gateway ? id : []));
  if (hosts.length > 0) return hosts.includes(member.self);
  // `radosgw-admin` would create the pools again that the operator has removed.
  return member.quorum.report().holder === member.self && gatewayPools.every(({ name }) => exists(name));
}

function garbageOf(member: MemberContext): Garbage {
  const task = { name: "ceph.deleted_objects:measure", request: { dataPool, logPool, seconds: 20 } };
  return {
    measureBytes: async (signal) =>
      z.number().parse(await runAsAdmin(pathsOf(member), task, { deadlineMs: retryMs, signal })),
    collect: (signal) =>
      runRadosgwAdmin(
        [
          "gc",
          "process",
          "--include-all",
          `--rgw-gc-processor-max-time=${queueLockSeconds}`,
          ...adminConnection(pathsOf(member)),
        ],
        {
          deadlineMs: collectionTimeoutMs,
          signal,
        },
      ),
  };
}
