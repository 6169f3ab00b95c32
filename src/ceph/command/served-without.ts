import { isMicrocephError } from "#errors/microceph-error.ts";
import type { OsdId } from "#ids/ids.ts";
import type { CallOptions, CephCommands, PlacementGroup } from "./commands.ts";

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
