import { z } from "zod";
import type { CallOptions, CephCommands } from "./commands.ts";
import { electionStrategies, query } from "./schemas.ts";

type Ceph = Pick<CephCommands, "run">;

/** Makes the best-connected monitor win elections, instead of the lowest rank (Ceph doc: change-mon-elections). */
export async function electByConnectivity(ceph: Ceph, call: CallOptions): Promise<void> {
  await ceph.run(["mon", "set", "election_strategy", "connectivity"], call);
}

const names = z.string().default("");
/**
 * The election settings in `mon dump`. Older releases name the field `disallowed_leaders` with a trailing colon and
 * space.
 */
const electionsSchema = z.object({
  election_strategy: z.int(),
  stretch_mode: z.boolean().default(false),
  disallowed_leaders: names,
  "disallowed_leaders: ": names,
});

/**
 * Reverts `electByConnectivity`, so that the monitor with the lowest rank wins elections again. Does nothing if an
 * operator has chosen another strategy. Also does nothing if the operator uses stretch mode or disallowed leaders,
 * because both features depend on the current strategy. Not every Ceph release refuses the change in those cases, so
 * this function checks for them itself. Idempotent.
 * @returns whether the strategy was reverted
 */
export async function electByRank(ceph: Ceph, call: CallOptions): Promise<boolean> {
  const map = await query(ceph, ["mon", "dump"], electionsSchema, call);
  const isUsed = map.stretch_mode || `${map.disallowed_leaders}${map["disallowed_leaders: "]}` !== "";
  if (isUsed || map.election_strategy !== electionStrategies.connectivity) return false;
  await ceph.run(["mon", "set", "election_strategy", "classic"], call);
  return true;
}
