import { z } from "zod";
import type { CallOptions, CephCommands } from "./commands.ts";
import { query } from "./schemas.ts";

const poolStats = z.object({
  pool_stats: z.array(z.object({ poolid: z.int(), stat_sum: z.object({ num_write: z.number() }) })),
});

/** Returns a function that counts the writes to some pools so far. */
export async function readPoolWrites(
  ceph: Pick<CephCommands, "run">,
  call: CallOptions,
): Promise<(pools: readonly number[]) => number> {
  const { pool_stats: stats } = await query(ceph, ["pg", "dump", "pools"], poolStats, call);
  return (pools) =>
    stats.reduce((sum, one) => sum + (pools.includes(one.poolid) ? one.stat_sum.num_write : 0), 0);
}
