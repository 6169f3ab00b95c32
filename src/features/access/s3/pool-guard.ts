import { z } from "zod";
import type { Pool } from "../../../ceph/command/commands.ts";
import { adminConnection } from "../../../ceph/command/rbd.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { Guards } from "../../../node/feature.ts";
import { specOf } from "../../../node/services/placed-report.ts";
import { bucketStats } from "./bucket-stats.ts";
import { s3Kind } from "./kind.ts";
import { lockedBuckets, lockRemedy } from "./object-lock.ts";
import { adminTimeoutMs, isAdminBlocked, type RadosgwAdmin, runRadosgwAdmin } from "./radosgw-admin.ts";
import { poolsOfAllZones } from "./zone-pools.ts";

/**
 * `radosgw-admin` would create these pools again. If one is missing, no bucket was ever stored, or an earlier removal
 * has passed this check.
 */
const adminPoolSuffixes = [".rgw.root", ".rgw.log", ".rgw.control", ".rgw.meta", ".buckets.index"];

function isGatewayPool({ name, applications }: Pool): boolean {
  return applications.includes("rgw") || name.includes(".rgw.");
}

/** The buckets outlive `disable rgw`, and the loss of any pool of their zone would destroy them. */
export const lockGuards: Guards = {
  removePool: async ({ pool: name }, { cluster, ceph, signal }) => {
    const pools = await ceph.pools({ signal });
    const pool = pools.find((one) => one.name === name);
    if (pool === undefined || !isGatewayPool(pool)) return;
    // The handler refuses the pools of gateways that are enabled.
    if (pool.applications.includes("rgw") && specOf(cluster, s3Kind) !== null) return;
    if (!adminPoolSuffixes.every((suffix) => pools.some((one) => one.name.endsWith(suffix)))) return;
    if (isAdminBlocked(pools)) {
      throw new MicrocephError(
        "POOL_NEEDED",
        `the pool ${name} might hold locked S3 objects, and the buckets cannot be checked while the cluster is full`,
        { hint: "Run `microceph capacity raise-full-ratio` or add a disk, and then try again." },
      );
    }
    const node = cluster.deps.cephNode.deps;
    const run: RadosgwAdmin = (args, deadlineMs) =>
      runRadosgwAdmin([...args, ...adminConnection(node.paths)], { deadlineMs, signal });
    const all = z.array(bucketStats).parse(await run(["bucket", "stats"], adminTimeoutMs));
    const buckets = await lockedBuckets(run, all);
    if (buckets.length === 0) return;
    if (!name.endsWith(".rgw.root") && !(await poolsOfAllZones(node, { signal })).includes(name)) return;
    throw new MicrocephError(
      "POOL_NEEDED",
      `the pool ${name} is needed by buckets that use object lock and still hold objects: ${buckets.join(", ")}`,
      { hint: `Run \`microceph enable rgw\`. ${lockRemedy}`, data: { buckets } },
    );
  },
};
