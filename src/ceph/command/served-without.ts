import { isMicrocephError } from "../../errors/microceph-error.ts";
import type { OsdId } from "../../ids/ids.ts";
import { isCephsOwn } from "../plan/pool-profile.ts";
import type { CallOptions, CephCommands, PlacementGroup } from "./commands.ts";

/**
 * Whether other OSDs have all data of an OSD that is down, so that the OSD can be removed without loss. If only this
 * OSD has some data, Ceph reports a placement group as `down` or `incomplete`, or reports unfound objects. Returns null
 * while groups are still peering, or have not reported since the OSD went down.
 */
export async function isCompleteWithout(
  osd: OsdId,
  ceph: Pick<CephCommands, "placementGroups" | "pools" | "status">,
  call?: CallOptions,
): Promise<boolean | null> {
  const groups = await ceph.placementGroups(call);
  if (groups.some(({ state }) => /\b(down|incomplete|\w*unfound)\b/.test(state))) return false;
  // A group that still lists the OSD has not reported since the OSD went down.
  if (groups.some(({ acting }) => acting.includes(osd))) return null;
  if (groups.some(({ state }) => /\b(stale|unknown|creating|peering|activating)\b/.test(state))) return null;
  if ((await ceph.status(call)).pgs.unfound > 0) return false;
  const inactive = groups.filter(({ state }) => !/^active\b/.test(state));
  if (inactive.length === 0) return true;
  // A `peered` placement group has a complete replica, but fewer replicas than `min_size`. The manager's pool (`.mgr`)
  // can stay in that state permanently, while user pools with a smaller size are active. Peered groups are accepted in
  // the manager's pool only, because no client waits for that pool.
  const own = (await ceph.pools(call)).filter(({ name, applications }) => isCephsOwn(name, applications));
  return inactive.every(({ pool, state }) => /\bpeered\b/.test(state) && own.some(({ id }) => id === pool));
}

/**
 * Whether every placement group on these OSDs has at least `min_size` other OSDs that are up in the current OSD
 * map. Returns null while Ceph cannot list the groups.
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
  // OSDs that are down are skipped. They already serve nothing, and Ceph does not list their groups.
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
