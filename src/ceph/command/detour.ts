import { z } from "zod";
import type { CallOptions, CephCommands } from "./commands.ts";
import { electionStrategies, parseAnswer } from "./schemas.ts";

type Ceph = Pick<CephCommands, "run">;

/** The monitor that most others reach is to lead, and not the lowest rank (Ceph doc: change-mon-elections). */
export async function electByConnectivity(ceph: Ceph, call: CallOptions): Promise<void> {
  await ceph.run(["mon", "set", "election_strategy", "connectivity"], call);
}

const names = z.string().default("");
/** Older releases print the key of disallowed leaders with a colon. */
const electionsSchema = z.object({
  election_strategy: z.int(),
  stretch_mode: z.boolean().default(false),
  disallowed_leaders: names,
  "disallowed_leaders: ": names,
});

/**
 * Takes `electByConnectivity` back, unless somebody has built on it or has chosen another strategy: not every release
 * refuses that, even in stretch mode. Idempotent. @returns whether it was taken back
 */
export async function electByRank(ceph: Ceph, call: CallOptions): Promise<boolean> {
  const map = parseAnswer("mon dump", electionsSchema, await ceph.run(["mon", "dump"], call));
  const isUsed = map.stretch_mode || `${map.disallowed_leaders}${map["disallowed_leaders: "]}` !== "";
  if (isUsed || map.election_strategy !== electionStrategies.connectivity) return false;
  await ceph.run(["mon", "set", "election_strategy", "classic"], call);
  return true;
}
