import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";

const poolStatsSchema = z.object({
  pool_stats: z.array(
    z.object({
      poolid: z.int(),
      stat_sum: z.object({
        num_objects: z.number(),
        num_object_clones: z.number(),
        num_whiteouts: z.number(),
      }),
    }),
  ),
});

/**
 * The fraction of each pool's objects that only snapshots hold, by the pool's ID. Ceph counts these objects (clones), but
 * not their bytes. A deleted object that still has clones leaves an empty marker (a whiteout), which holds no data.
 */
export async function readSnapshotFractions(
  ceph: Pick<CephCommands, "run">,
  call: CallOptions,
): Promise<Map<number, number>> {
  const answer = await ceph.run(["pg", "dump", "pools"], call);
  return new Map(
    parseAnswer("pg dump pools", poolStatsSchema, answer).pool_stats.map(({ poolid, stat_sum: sum }) => [
      poolid,
      sum.num_object_clones / Math.max(1, sum.num_object_clones, sum.num_objects - sum.num_whiteouts),
    ]),
  );
}

/** Assumes that the objects of snapshots are as large as the pool's other objects. Null if a figure is missing. */
export function estimateSnapshotBytes(
  storedBytes: number | null,
  fraction: number | undefined,
): number | null {
  return storedBytes === null || fraction === undefined ? null : Math.round(storedBytes * fraction);
}

/** Ceph frees the data of removed snapshots only in a clean placement group. A group that is being moved is not clean. */
export function isUnclean(groupState: string): boolean {
  return !groupState.split("+").includes("clean");
}

/** The percentage of removed snapshots' space that Ceph cannot free yet. It is 0 only if all groups are clean. */
export function delayedPercent(groups: readonly { readonly state: string }[]): number {
  const unclean = groups.filter(({ state }) => isUnclean(state));
  return Math.ceil((100 * unclean.length) / Math.max(1, groups.length));
}
