// Distinguishes data that is lost for good from data that is unavailable for a while.
import { setTimeout as delay } from "node:timers/promises";
import type { CephCommands } from "#ceph/command/commands.ts";

/** OSDs report every five seconds, so the states from before the start of an OSD have ended after this time. */
const confirmationMs = 15_000;
const callTimeoutMs = 10_000;
export const withoutCopy = /\b(down|incomplete|stale|unknown)\b/;

type Ceph = Pick<CephCommands, "osdDump" | "osdDf" | "placementGroups">;

export interface Losses {
  /** The OSDs that are down or have not reported. Any data could return with them, so no pool counts as lost. */
  readonly awaitedOsds: readonly number[];
  /** How much of each pool's data no OSD has, by the pool's ID. */
  readonly pools: ReadonlyMap<number, "all" | "part">;
}

async function sample(ceph: Ceph, signal: AbortSignal): Promise<Losses> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const [{ osds }, usage] = await Promise.all([ceph.osdDump(call), ceph.osdDf(call)]);
  // A new manager shows the groups of an OSD as unknown, and its size as zero, until that OSD has reported.
  const hasReported = (osd: number): boolean => usage.some(({ id, sizeKiB }) => id === osd && sizeKiB > 0);
  const awaitedOsds = osds.flatMap(({ id, up, destroyed }) =>
    destroyed || (up && hasReported(id)) ? [] : id,
  );
  const groups = awaitedOsds.length > 0 ? [] : await ceph.placementGroups(call);
  const pools = new Map<number, "all" | "part">();
  for (const [pool, own] of Map.groupBy(groups, (group) => group.pool)) {
    if (own.every(({ state }) => withoutCopy.test(state))) pools.set(pool, "all");
    else if (own.some(({ state }) => withoutCopy.test(state) || state.includes("unfound")))
      pools.set(pool, "part");
  }
  return { awaitedOsds, pools };
}

/** Reports only the losses that two samples agree on. Throws DEADLINE_EXCEEDED if no manager answers. */
export async function readLosses(ceph: Ceph, signal: AbortSignal, pauseMs = confirmationMs): Promise<Losses> {
  const first = await sample(ceph, signal);
  if (first.pools.size === 0) return first;
  await delay(pauseMs, undefined, { signal });
  const { awaitedOsds, pools } = await sample(ceph, signal);
  return { awaitedOsds, pools: new Map([...pools].filter(([id, extent]) => first.pools.get(id) === extent)) };
}
