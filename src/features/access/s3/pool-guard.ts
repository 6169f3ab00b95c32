import { z } from "zod";
import type { Pool } from "../../../ceph/command/commands.ts";
import { adminConnection } from "../../../ceph/command/rbd.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import type { Guards } from "../../../node/feature.ts";
import { specOf } from "../../../node/services/placed-report.ts";
import { bucketRow, bucketStats, qualifiedName } from "./bucket-stats.ts";
import { rootPool } from "./gateway-pools.ts";
import { s3Kind } from "./kind.ts";
import { lockRemedy, usesObjectLock } from "./object-lock.ts";
import { adminTimeoutMs, isAdminBlocked, type RadosgwAdmin, runRadosgwAdmin } from "./radosgw-admin.ts";
import { poolsOfZone, readZones } from "./zone-pools.ts";

/** The whole check. The request must also have time for the check of the images. */
const checkTimeoutMs = 150_000;
/** One zone or one bucket, so that a damaged one leaves time for the others. */
const itemTimeoutMs = 30_000;

/**
 * The fields of a zone whose pools `radosgw-admin bucket stats` would create again. If such a pool is missing, no
 * bucket was ever stored, or an earlier removal has passed this check.
 */
const adminPoolFields = ["log_pool", "control_pool", "domain_root", "index_pool"];

function isGatewayPool({ name, applications }: Pool): boolean {
  return applications.includes("rgw") || name.includes(".rgw.");
}

/** The buckets outlive `disable rgw`, and the loss of any pool of their zone would destroy them. */
export const lockGuards: Guards = {
  removePool: async ({ pool: name, force }, { cluster, ceph, signal }) => {
    const pools = await ceph.pools({ signal });
    const pool = pools.find((one) => one.name === name);
    if (pool === undefined || !isGatewayPool(pool)) return;
    // The handler refuses the pools of gateways that are enabled.
    if (pool.applications.includes("rgw") && specOf(cluster, s3Kind) !== null) return;
    const connection = adminConnection(cluster.deps.cephNode.deps.paths);
    const end = performance.now() + checkTimeoutMs;
    const run: RadosgwAdmin = (args, deadlineMs) =>
      runRadosgwAdmin([...args, ...connection], {
        deadlineMs: Math.max(1, Math.min(deadlineMs, Math.floor(end - performance.now()))),
        signal,
      });
    await refuseLockedPool(run, { name, pools, force });
  },
};

/**
 * Throws POOL_NEEDED if a bucket that needs the pool may hold a locked object. `force` skips only the buckets that
 * cannot be checked.
 */
export async function refuseLockedPool(
  run: RadosgwAdmin,
  { name, pools, force }: { readonly name: string; readonly pools: readonly Pool[]; readonly force: boolean },
): Promise<void> {
  if (!(await mayHoldBuckets(run, name, pools))) return;
  const { locked, unchecked } = isAdminBlocked(pools)
    ? { locked: [], unchecked: ["all buckets (the cluster or the gateways' log pool is full)"] }
    : await findLocks(run);
  if (locked.length > 0) {
    throw new MicrocephError(
      "POOL_NEEDED",
      `the pool ${name} is needed by buckets that use object lock and still hold objects: ${locked.join(", ")}`,
      { hint: `Run \`microceph enable rgw\`. ${lockRemedy}`, data: { buckets: locked } },
    );
  }
  if (unchecked.length === 0 || force) return;
  throw new MicrocephError(
    "POOL_NEEDED",
    `the pool ${name} was not removed, because S3 buckets that might hold locked objects could not be checked: ${unchecked.join(", ")}`,
    {
      hint: "Run `microceph doctor` to find out how to repair the cluster or free space. To continue without checking these buckets, add --force. Their objects are then destroyed even if they are locked.",
    },
  );
}

/** True also if the zones cannot be read. */
async function mayHoldBuckets(run: RadosgwAdmin, name: string, pools: readonly Pool[]): Promise<boolean> {
  if (!pools.some((one) => one.name.endsWith(rootPool))) return false;
  const zones = await readZones((...args) => run(args, itemTimeoutMs)).catch(() => null);
  if (zones === null) return true;
  const isMissing = (field: string): boolean => {
    const names = poolsOfZone(zones, field);
    return names.length > 0 && !pools.some((one) => names.includes(one.name));
  };
  if (zones.length === 0 || adminPoolFields.some(isMissing)) return false;
  return name.endsWith(rootPool) || poolsOfZone(zones).includes(name);
}

/** A bucket that cannot be read does not hide the locks of the others. Throws CANCELLED. */
async function findLocks(run: RadosgwAdmin): Promise<{ locked: string[]; unchecked: string[] }> {
  const locked: string[] = [];
  const unchecked: string[] = [];
  const skip = (subject: string, error: unknown): void => {
    if (isMicrocephError(error, "CANCELLED")) throw error;
    unchecked.push(`${subject} (${messageOf(error)})`);
  };
  try {
    const buckets = z.array(bucketStats).parse(await run(["bucket", "stats"], adminTimeoutMs));
    for (const stats of buckets.filter((one) => bucketRow(one).objects > 0)) {
      try {
        if (await usesObjectLock((args) => run(args, itemTimeoutMs), stats))
          locked.push(qualifiedName(stats));
      } catch (error) {
        skip(qualifiedName(stats), error);
      }
    }
  } catch (error) {
    skip("all buckets", error);
  }
  return { locked, unchecked };
}
