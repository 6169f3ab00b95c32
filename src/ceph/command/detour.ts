import { z } from "zod";
import type { OsdId } from "../../ids/ids.ts";
import type { CallOptions, CephCommands } from "./commands.ts";
import { electionStrategies, parseAnswer } from "./schemas.ts";

type Ceph = Pick<CephCommands, "run">;

/**
 * Primary affinities. Ceph keeps them in steps of 1/65536. The least step does what 0 does, and nobody sets it by hand:
 * so the map itself says which ones to put back.
 */
const affinities = { usual: 1, least: 1 / 65536 };
type Affinity = keyof typeof affinities;

const dumpSchema = z.object({
  osds: z.array(z.object({ osd: z.int(), primary_affinity: z.number() })).max(100_000),
});

/**
 * Have other OSDs be primary in place of these, or these again. Only a primary talks to clients and to the other copies,
 * so all copies are written although two of their hosts miss each other. An affinity that a person has set stays.
 * Idempotent. @returns the OSDs that were changed
 */
export async function setAffinity(
  ceph: Ceph,
  osds: readonly OsdId[],
  to: Affinity,
  call: CallOptions,
): Promise<OsdId[]> {
  if (osds.length === 0) return [];
  const dump = parseAnswer("osd dump", dumpSchema, await ceph.run(["osd", "dump"], call));
  const from = inSteps(affinities[to === "least" ? "usual" : "least"]);
  const changed = osds.filter((id) =>
    dump.osds.some(({ osd, primary_affinity }) => osd === id && inSteps(primary_affinity) === from),
  );
  // Ceph rounds down.
  const value = to === "least" ? "0.00002" : "1";
  for (const osd of changed) await ceph.run(["osd", "primary-affinity", `osd.${osd}`, value], call);
  return changed;
}

/** Whether `setAffinity` has lowered it. */
export function isLeastAffinity(affinity: number): boolean {
  return inSteps(affinity) === 1;
}

function inSteps(affinity: number): number {
  return Math.round(affinity / affinities.least);
}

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
