import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { OsdId } from "../../ids/ids.ts";
import { isCephsOwn } from "../plan/pool-profile.ts";
import type { CallOptions, CephCommands, PlacementGroup } from "./commands.ts";

/**
 * Whether all data are whole elsewhere now that this OSD is down: it can be given up. What only it has makes a placement
 * group wait for it, or objects unfound. null while the others are still finding each other, or have not told anything
 * since it went down.
 */
export async function isCompleteWithout(
  osd: OsdId,
  ceph: Pick<CephCommands, "placementGroups" | "pools" | "status">,
  call?: CallOptions,
): Promise<boolean | null> {
  const groups = await ceph.placementGroups(call);
  if (groups.some(({ state }) => /\b(down|incomplete|\w*unfound)\b/.test(state))) return false;
  // What it served when it was last heard of says nothing of now.
  if (groups.some(({ acting }) => acting.includes(osd))) return null;
  if (groups.some(({ state }) => /\b(stale|unknown|creating|peering|activating)\b/.test(state))) return null;
  if ((await ceph.status(call)).pgs.unfound > 0) return false;
  const inactive = groups.filter(({ state }) => !/^active\b/.test(state));
  if (inactive.length === 0) return true;
  // A peered group has a complete replica, but fewer than `min_size`. Ceph's own pool can stay in that state for good
  // while the user's pools with fewer replicas are served, and no client waits for that pool.
  const own = (await ceph.pools(call)).filter(({ name, applications }) => isCephsOwn(name, applications));
  return inactive.every(({ pool, state }) => /\bpeered\b/.test(state) && own.some(({ id }) => id === pool));
}

/**
 * Whether each placement group of these OSDs is served by enough others that are up, by the OSD map of now. null while
 * Ceph cannot tell.
 */
export async function servedWithout(
  stopping: readonly OsdId[],
  ceph: Pick<CephCommands, "osdDump" | "pools" | "placementGroupsOf">,
  call?: CallOptions,
): Promise<boolean | null> {
  const { osds } = await ceph.osdDump(call);
  const left = new Set<number>(osds.filter(({ id, up }) => up && !stopping.includes(id)).map(({ id }) => id));
  const minSizes = new Map((await ceph.pools(call)).map(({ id, minSize }) => [id, minSize]));
  const isServed = ({ pool, acting }: PlacementGroup): boolean =>
    acting.filter((osd) => left.has(osd)).length >= (minSizes.get(pool) ?? 0);
  // One that is down serves nothing already, and Ceph tells nothing of it.
  for (const { id } of osds.filter(({ id, up }) => up && stopping.includes(id))) {
    try {
      if (!(await ceph.placementGroupsOf(id, call)).every(isServed)) return false;
    } catch (error) {
      if (isMicrocephError(error, "CEPH_REFUSED")) return null;
      throw error;
    }
  }
  return true;
}
