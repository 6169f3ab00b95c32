import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";

const groupsSchema = z.object({
  pg_stats: z.array(
    z.object({
      pgid: z.string(),
      state: z.string(),
      acting: z.array(z.int()),
      stat_sum: z.object({ num_objects_unfound: z.int() }),
    }),
  ),
});

/** `snapid` is negative for the present version of an object. */
const objectId = z.object({ oid: z.string(), snapid: z.number(), pool: z.int(), namespace: z.string() });
const listSchema = z.object({
  objects: z.array(z.object({ oid: objectId.loose(), need: z.string() })),
  /** Absent while the placement group is not active. */
  might_have_unfound: z.array(z.object({ status: z.string() })).optional(),
  more: z.boolean(),
});

export const unfoundObject = objectId.extend({ need: z.string(), group: z.string() });
export type UnfoundObject = z.output<typeof unfoundObject>;

/** Identifies one lost version of an object. The schema fixes the order of the fields. */
export const keyOf = (object: UnfoundObject): string => JSON.stringify(unfoundObject.parse(object));

export interface Unfound {
  readonly objects: UnfoundObject[];
  /** The OSDs that serve the objects' placement groups. */
  readonly osds: number[];
  /** Why the objects must not be given up now; null if they may be. */
  readonly obstacle: string | null;
}

type Ceph = Pick<CephCommands, "run" | "osdDump">;

/** The placement groups whose last reports, which lag by some seconds, mention unfound objects. */
export async function reportedGroups(ceph: Ceph, call: CallOptions): Promise<string[]> {
  const { pg_stats: groups } = await query(ceph, ["pg", "dump", "pgs"], groupsSchema, call);
  return groups.flatMap(({ pgid, state, stat_sum: counts }) =>
    counts.num_objects_unfound > 0 || state.includes("unfound") ? pgid : [],
  );
}

/** The objects of which no running OSD has a readable copy. `only` restricts them to one placement group. */
export async function readUnfound(ceph: Ceph, call: CallOptions, only?: string): Promise<Unfound> {
  const { pg_stats: groups } = await query(ceph, ["pg", "dump", "pgs"], groupsSchema, call);
  const objects: UnfoundObject[] = [];
  const osds = new Set<number>();
  let obstacle: string | null = null;
  for (const { pgid: group, acting, stat_sum: counts } of groups.toSorted((a, b) =>
    a.pgid.localeCompare(b.pgid),
  )) {
    if (only === undefined ? counts.num_objects_unfound === 0 : group !== only) continue;
    for (const osd of acting) osds.add(osd);
    // Ceph lists 256 objects at a time, and continues after the object that it is given.
    let offset: string[] = [];
    do {
      const listed = await query(ceph, ["tell", group, "list_unfound", ...offset], listSchema, call);
      objects.push(...listed.objects.map(({ oid, need }) => ({ ...objectId.parse(oid), need, group })));
      // An OSD that has nothing of the group remains `not queried`. Ceph itself refuses while it has skipped any other.
      if (listed.might_have_unfound?.some(({ status }) => status === "querying") ?? true)
        obstacle = "Ceph has not asked all OSDs for the data yet";
      offset = listed.more ? listed.objects.slice(-1).map(({ oid }) => JSON.stringify(oid)) : [];
    } while (offset.length > 0);
  }
  // This is read last, and includes the OSD of a disk that was taken out and kept.
  const down = (await ceph.osdDump(call)).osds.filter(({ up }) => !up).map(({ id }) => `osd.${id}`);
  if (down.length > 0) obstacle = `the data might still be on ${down.join(" or ")}, which is down`;
  return { objects, osds: [...osds], obstacle };
}
