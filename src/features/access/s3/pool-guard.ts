import { z } from "zod";
import type { Pool } from "#ceph/command/commands.ts";
import { adminConnection } from "#ceph/command/rbd.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type Losses, readLosses } from "#features/storage/pools/lost-pools.ts";
import type { Guards } from "#node/feature.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { specOf } from "#node/services/placed-report.ts";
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
    const connection = adminConnection(pathsOf(cluster));
    const end = performance.now() + checkTimeoutMs;
    const run: RadosgwAdmin = (args, deadlineMs) =>
      runRadosgwAdmin([...args, ...connection], {
        deadlineMs: Math.max(1, Math.min(deadlineMs, Math.floor(end - performance.now()))),
        signal,
      });
    await refuseLockedPool(run, { name, pools, force, readLosses: () => readLosses(ceph, signal) });
  },
};

interface Removal {
  readonly name: string;
  readonly pools: readonly Pool[];
  readonly force: boolean;
  readonly readLosses: () => Promise<Losses>;
}

/**
 * Throws POOL_NEEDED if a bucket that needs the pool may hold a locked object. `force` applies only to a pool that has
 * lost all its data, or whose own loss of data is why the buckets cannot be checked.
 */
export async function refuseLockedPool(
  run: RadosgwAdmin,
  { name, pools, force, readLosses }: Removal,
): Promise<void> {
  if (!pools.some((one) => one.name.endsWith(rootPool))) return;
  const zones = await readZones((...args) => run(args, itemTimeoutMs)).catch(() => null);
  if (zones !== null && !mayHoldBuckets(zones, name, pools)) return;
  const isFull = isAdminBlocked(pools);
  const { locked, unchecked } = isFull
    ? { locked: [], unchecked: ["all buckets (the cluster or the gateways' log pool is full)"] }
    : await findLocks(run);
  if (locked.length + unchecked.length === 0) return;

  const losses = await readLosses();
  const listPools = adminPoolFields.flatMap((field) => poolsOfZone(zones, field));
  const damaged = pools
    .filter(
      (one) => losses.pools.has(one.id) && (one.name.endsWith(rootPool) || listPools.includes(one.name)),
    )
    .map((one) => one.name);
  const isEmpty = pools.some((one) => one.name === name && losses.pools.get(one.id) === "all");
  const isLost = isEmpty || (locked.length === 0 && damaged.includes(name));
  if (isLost && force) return;
  const override =
    isLost &&
    `No disk of the cluster has ${isEmpty ? "any" : "all"} of the data of ${name}. To remove the pool anyway, add --force. That gives up the buckets that need the pool, even if they hold locked objects.`;
  if (locked.length > 0) {
    throw new MicrocephError(
      "POOL_NEEDED",
      `the pool ${name} is needed by buckets that use object lock and still hold objects: ${locked.join(", ")}`,
      { hint: override || `Run \`microceph enable rgw\`. ${lockRemedy}`, data: { buckets: locked } },
    );
  }
  throw new MicrocephError(
    "POOL_NEEDED",
    `the pool ${name} was not removed, because S3 buckets that might hold locked objects could not be checked: ${unchecked.join(", ")}`,
    { hint: override || repairText(losses.awaitedOsds, damaged, isFull) },
  );
}

function repairText(awaitedOsds: readonly number[], damaged: readonly string[], isFull: boolean): string {
  if (awaitedOsds.length > 0)
    return `Bring these OSDs back, and run the command again: ${awaitedOsds.map((id) => `osd.${id}`).join(", ")}. If a disk is lost for good, first remove it with \`microceph disk remove\`.`;
  if (damaged.length > 0)
    return `The list of buckets needs these pools, which have lost data: ${damaged.join(", ")}. To give up all buckets, first remove those pools with --force.`;
  return isFull
    ? "Add a disk, run `microceph capacity raise-full-ratio`, or raise the quota of the log pool. Then run the command again."
    : "Run `microceph doctor` to find out how to repair the cluster, and then run the command again.";
}

function mayHoldBuckets(zones: readonly unknown[], name: string, pools: readonly Pool[]): boolean {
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
