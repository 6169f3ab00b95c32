import { z } from "zod";
import { fsid, osdId } from "#ids/ids.ts";
import { awaitingZone } from "../plan/topology.ts";
import type { CrushRule, OsdDump, OsdNode, OsdTree, OsdUsage, PlacementGroup, Pool } from "./commands.ts";
import { isTemporaryAffinity } from "./primary-affinity.ts";

const name = z.string().max(1024);
/** The maximum length of any list. It is far above the size of any cluster that this product manages. */
const most = 100_000;

export const osdNewSchema = z.object({ osdid: z.int().nonnegative() }).transform(({ osdid }) => osdId(osdid));

export const osdStatSchema = z.object({ epoch: z.int() });

const treeNode = z.object({
  id: z.int(),
  name,
  type: z.string().max(64),
  children: z.array(z.int()).max(most).optional(),
  device_class: z.string().max(64).optional(),
  crush_weight: z.number().optional(),
  reweight: z.number().optional(),
  primary_affinity: z.number().optional(),
  status: z.string().max(64).optional(),
});

export const osdTreeSchema = z
  .object({ nodes: z.array(treeNode).max(most), stray: z.array(treeNode).max(most) })
  .transform(({ nodes, stray }): OsdTree => {
    const parents = new Map(nodes.flatMap((node) => (node.children ?? []).map((child) => [child, node])));
    const above = (id: number, type: string): string | null => {
      let node = parents.get(id);
      for (let depth = 0; node && depth < 32; depth += 1) {
        if (node.type === type) return node.name;
        node = parents.get(node.id);
      }
      return null;
    };
    // With several roots or shadow trees the same OSD is listed more than once.
    const osds = new Map(
      [...nodes, ...stray]
        .filter(({ type, id }) => type === "osd" && id >= 0)
        .map((node): [number, OsdNode] => [
          node.id,
          {
            id: osdId(node.id),
            name: node.name,
            up: node.status === "up",
            reweight: node.reweight ?? 0,
            ...(isTemporaryAffinity(node.primary_affinity ?? 1) && { isBypassed: true }),
            crushWeight: node.crush_weight ?? 0,
            deviceClass: node.device_class ?? null,
            host: above(node.id, "host"),
            rack: above(node.id, "rack"),
            ...(above(node.id, "root") === awaitingZone.root && { awaitsZone: true }),
          },
        ]),
    );
    return {
      osds: [...osds.values()].sort((a, b) => a.id - b.id),
      buckets: nodes
        .filter(({ type }) => type !== "osd")
        .map((node) => ({
          name: node.name,
          type: node.type,
          parent: parents.get(node.id)?.name ?? null,
          items: node.children?.length ?? 0,
        })),
      hosts: nodes
        .filter(({ type }) => type === "host")
        .map((node) => ({ name: node.name, rack: above(node.id, "rack") })),
    };
  });

export const poolUsageSchema = z
  .object({
    pools: z.array(z.object({ name, stats: z.object({ stored: z.number().nonnegative() }) })).max(most),
  })
  .transform(({ pools }) => new Map(pools.map((pool) => [pool.name, pool.stats.stored])));

export const osdDfSchema = z
  .object({
    nodes: z
      .array(
        z.object({
          id: z.int().nonnegative(),
          kb: z.number(),
          kb_avail: z.number(),
        }),
      )
      .max(most),
  })
  .transform(({ nodes }): OsdUsage[] =>
    nodes.map((node) => ({
      id: osdId(node.id),
      sizeKiB: node.kb,
      availableKiB: node.kb_avail,
    })),
  );

export const osdDumpSchema = z
  .object({
    epoch: z.int(),
    fsid: z.string().max(64),
    flags_set: z.array(z.string().max(64)).max(256),
    full_ratio: z.number(),
    max_osd: z.int().optional(),
    osds: z
      .array(
        z.object({
          osd: z.int().nonnegative(),
          uuid: z.string().max(64),
          up: z.int(),
          in: z.int(),
          state: z.array(z.string().max(64)).max(64).default([]),
        }),
      )
      .max(most),
  })
  .transform(
    (dump): OsdDump => ({
      epoch: dump.epoch,
      fsid: fsid(dump.fsid),
      flags: dump.flags_set,
      fullRatio: dump.full_ratio,
      maxOsd: dump.max_osd,
      osds: dump.osds.map(({ osd, state, ...entry }) => {
        const destroyed = state.includes("destroyed");
        return {
          id: osdId(osd),
          uuid: destroyed ? uuidOfDestroyed(osd) : entry.uuid,
          up: entry.up === 1,
          in: entry.in === 1,
          destroyed,
        };
      }),
    }),
  );

function uuidOfDestroyed(osd: number): string {
  return `00000000-0000-4000-8000-${osd.toString(16).padStart(12, "0")}`;
}

/** One entry of `pg ls-by-osd`. Its `pgid` begins with the pool's ID, as in `12.1f`. */
const placementGroup = z
  .object({
    pgid: z.string().regex(/^\d{1,10}\.[0-9a-f]{1,8}$/),
    state: z.string().max(256),
    acting: z.array(z.int()).max(64),
  })
  .transform(
    ({ pgid, state, acting }): PlacementGroup => ({ pool: Number(pgid.split(".")[0]), state, acting }),
  );
export const placementGroupsSchema = z
  .object({ pg_stats: z.array(placementGroup).max(most * 10) })
  .transform(({ pg_stats }) => pg_stats);
/**
 * The reply of `pg ls-by-osd`, which omits the list of placement groups if the OSD has none. A reply without the list
 * is accepted only if `pg_ready` is true, which means that the manager has received all reports.
 */
export const groupsOfOsdSchema = placementGroupsSchema.or(
  z.strictObject({ pg_ready: z.literal(true) }).transform((): PlacementGroup[] => []),
);

const osdNumbers = z.array(z.int().min(0)).max(most);
const safeToDestroy = z.object({
  safe_to_destroy: osdNumbers,
  active: osdNumbers,
  missing_stats: osdNumbers,
  stored_pgs: osdNumbers,
});
/**
 * Parses `osd safe-to-destroy` for one OSD. The result is true only if Ceph lists the OSD as safe, and null if
 * Ceph lacks the statistics.
 */
export function safeToDestroySchema(osd: number) {
  return safeToDestroy.transform(({ safe_to_destroy, active, missing_stats, stored_pgs }) => {
    if (active.includes(osd) || stored_pgs.includes(osd)) return false;
    return safe_to_destroy.includes(osd) && !missing_stats.includes(osd) ? true : null;
  });
}
/** The reply of `osd ok-to-stop`, since Ceph 16. */
export const okToStopSchema = z.object({ ok_to_stop: z.boolean() });

export const crushRulesSchema = z
  .array(
    z.object({
      rule_id: z.int(),
      rule_name: name,
      steps: z
        .array(
          z.object({
            op: z.string().max(64),
            type: z.string().max(64).optional(),
            item_name: name.optional(),
          }),
        )
        .max(256),
    }),
  )
  .max(most)
  .transform((rules): CrushRule[] =>
    rules.map((rule) => {
      // A rule that is restricted to a device class has a `take` step whose bucket name ends with the class, such as
      // `default~ssd`.
      const deviceClass = rule.steps.find(({ op }) => op === "take")?.item_name?.split("~")[1];
      return {
        id: rule.rule_id,
        name: rule.rule_name,
        failureDomain: rule.steps.findLast(({ op }) => op.startsWith("choose"))?.type ?? null,
        ...(deviceClass !== undefined && { deviceClass }),
      };
    }),
  );

export const tunablesSchema = z.object({ choose_total_tries: z.int().nonnegative() });
export const crushVersionSchema = z.object({ crush_version: z.int().nonnegative() });

/**
 * Two constants of Ceph's pg_autoscaler. `usualFewest` is the default minimum number of placement groups in a pool. The
 * autoscaler changes a pool only if the ideal number of groups differs from the actual number by more than the factor
 * `threshold`.
 */
const usualFewest = 32;
const threshold = 3;

const autoscaled = (pgNum: number, fewest: number): number => (fewest > pgNum * threshold ? fewest : pgNum);

export const poolsSchema = z
  .array(
    z.object({
      pool_id: z.int(),
      pool_name: name,
      /** 1 replicated, 3 erasure coded (pg_pool_t in Ceph's src/osd/osd_types.h). */
      type: z.int(),
      size: z.int(),
      min_size: z.int(),
      crush_rule: z.int(),
      pg_num: z.int(),
      flags_names: z.string().default(""),
      pg_autoscale_mode: z.string().default("off"),
      options: z.object({ pg_num_min: z.int().optional() }).default({}),
      application_metadata: z.record(z.string(), z.record(z.string(), z.string())).optional(),
    }),
  )
  .max(most)
  .transform((pools): Pool[] =>
    pools.map((pool) => ({
      id: pool.pool_id,
      name: pool.pool_name,
      size: pool.size,
      minSize: pool.min_size,
      crushRule: pool.crush_rule,
      pgNum: pool.pg_num,
      pgNumSoon:
        pool.pg_autoscale_mode === "on"
          ? autoscaled(pool.pg_num, pool.options.pg_num_min ?? usualFewest)
          : pool.pg_num,
      erasure: pool.type === 3,
      applications: Object.keys(pool.application_metadata ?? {}),
      ...(pool.flags_names.split(",").includes("full") && { isFull: true }),
      ...(/\b(?:near|backfill)full\b/.test(pool.flags_names) && { isNearlyFull: true }),
      ...(pool.application_metadata?.cephfs?.metadata !== undefined && { holdsMetadata: true }),
      ...tagsOf(Object.values(pool.application_metadata ?? {})),
    })),
  );

function tagsOf(metadata: readonly Readonly<Record<string, string>>[]): Pick<Pool, "tags"> {
  const tags = metadata
    .flatMap((entries) => Object.entries(entries))
    .filter(([key]) => key.startsWith("microceph_"));
  return tags.length === 0 ? {} : { tags: Object.fromEntries(tags) };
}
