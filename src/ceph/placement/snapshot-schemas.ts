import { z } from "zod";
import type { Bucket, CrushMap, Rule, RuleStep } from "./snapshot.ts";

const name = z.string().max(1024);
/**
 * Ceph's keywords are restricted to safe characters, because they are written into the source text of a CRUSH
 * map.
 */
const keyword = z.string().regex(/^[a-z0-9_]{1,64}$/);
const mostEntries = 1_000_000;
const list = <Item extends z.ZodType>(item: Item): z.ZodArray<Item> => z.array(item).max(mostEntries);
const groupId = z.string().regex(/^\d{1,10}\.[0-9a-f]{1,8}$/);

/** Ceph writes `CRUSH_ITEM_NONE` for a shard without an OSD. */
export function osdOrNull(id: number): number | null {
  return id === 0x7fffffff || id < 0 ? null : id;
}

export const osdMapSchema = z.object({
  epoch: z.int(),
  flags_set: list(name),
  full_ratio: z.number(),
  backfillfull_ratio: z.number(),
  nearfull_ratio: z.number(),
  osds: list(
    z.object({
      osd: z.int().nonnegative(),
      up: z.int(),
      up_from: z.int().optional(),
      weight: z.number(),
      state: list(name).default([]),
    }),
  ),
  crush_node_flags: z.record(name, list(name)).default({}),
  pools: list(
    z.object({
      pool: z.int(),
      pool_name: name,
      /** 1 is replicated, and 3 is erasure-coded. */
      type: z.int(),
      size: z.int().positive(),
      min_size: z.int(),
      crush_rule: z.int(),
      pg_num: z.int().positive().max(mostEntries),
      pg_placement_num_target: z.int().positive(),
      quota_max_bytes: z.number().default(0),
      erasure_code_profile: name.default(""),
      application_metadata: z.record(name, z.unknown()).default({}),
    }),
  ),
  erasure_code_profiles: z.record(name, z.object({ k: z.coerce.number().int().positive().optional() })),
  pg_upmap: list(z.object({ pgid: groupId, osds: list(z.int()) })),
  pg_upmap_items: list(z.object({ pgid: groupId, mappings: list(z.object({ from: z.int(), to: z.int() })) })),
});

export const osdUsageSchema = z.object({
  nodes: list(z.object({ id: z.int(), kb: z.number(), kb_used: z.number(), kb_used_data: z.number() })),
});

export const poolBytesSchema = z.object({
  pools: list(
    z.object({
      id: z.int(),
      stats: z.object({ stored: z.number(), bytes_used: z.number(), max_avail: z.number().optional() }),
    }),
  ),
});

/** `pg dump pgs`, or `pg dump pgs_brief`, which lacks the optional fields. */
export const groupReportsSchema = z.object({
  pg_stats: list(
    z.object({
      pgid: groupId,
      state: name,
      up: list(z.int()),
      acting: list(z.int()),
      /** Entries such as `3`, or `3(1)` for shard 1 on osd.3. */
      avail_no_missing: list(name).optional(),
      reported_epoch: z.coerce.number().optional(),
      last_scrub_stamp: z.string().max(64).optional(),
      stat_sum: z.object({ num_bytes: z.number(), num_objects_unfound: z.number().optional() }).optional(),
    }),
  ).default([]),
});

/** `status`. */
export const unfoundSchema = z.object({ pgmap: z.object({ unfound_objects: z.number().default(0) }) });

const tunableNames = [
  "choose_local_tries",
  "choose_local_fallback_tries",
  "choose_total_tries",
  "chooseleaf_descend_once",
  "chooseleaf_vary_r",
  "chooseleaf_stable",
  "straw_calc_version",
  "allowed_bucket_algs",
];
/**
 * The default values of the tunables that `crushtool` knows only since Ceph 19. Such a tunable is passed to `crushtool`
 * only if it differs from its default.
 */
const newerTunables: Readonly<Record<string, number>> = { msr_descents: 100, msr_collision_tries: 100 };
const ruleTypes: Readonly<Record<number, Rule["type"]>> = { 3: "erasure", 4: "msr_firstn", 5: "msr_indep" };

const ruleStep = z
  .object({ op: keyword, item_name: name.optional(), num: z.int().default(0), type: name.optional() })
  .transform(({ op, item_name = "", num, type }): RuleStep[] => {
    if (op === "emit") return [{ op }];
    if (op === "take") {
      const [bucket = "", deviceClass = null] = item_name.split("~");
      return [{ op, bucket, deviceClass }];
    }
    if (op.startsWith("choose")) return [{ op: op as `choose${string}`, num, type: type ?? "osd" }];
    return op.startsWith("set_") ? [{ op: op as `set_${string}`, num }] : [];
  });

/** `osd crush dump`. The copy of bucket `n1` for the class `ssd` is listed as `n1~ssd`. */
export const crushMapSchema = z
  .object({
    tunables: z.record(name, z.unknown()),
    types: list(z.object({ type_id: z.int(), name })),
    devices: list(z.object({ id: z.int().nonnegative(), name, class: name.optional() })),
    buckets: list(
      z.object({
        id: z.int(),
        name,
        type_name: name,
        alg: keyword,
        items: list(z.object({ id: z.int(), weight: z.number() })),
      }),
    ),
    rules: list(z.object({ rule_id: z.int(), rule_name: name, type: z.int(), steps: list(ruleStep) })),
    choose_args: z
      .record(name, list(z.object({ bucket_id: z.int(), weight_set: list(list(z.number())).optional() })))
      .default({}),
  })
  .transform((dump): CrushMap => {
    // In `crush-compat` mode, the balancer stores weights in the weight set with the ID -1. They override the buckets'
    // weights for all pools.
    const overrides = new Map(dump.choose_args["-1"]?.map((set) => [set.bucket_id, set.weight_set?.[0]]));
    const classIds = new Map<string, Record<string, number>>();
    const visible = dump.buckets.filter(({ name }) => !name.includes("~"));
    for (const { id, name, items } of dump.buckets) {
      const [named = "", deviceClass] = name.split("~");
      // After a host bucket is renamed, its per-class copies keep the old name until Ceph next rebuilds them. Such a
      // copy is matched to its bucket by the OSDs that it contains.
      const original =
        visible.find((one) => one.name === named) ??
        visible.find((one) => one.items.some((item) => item.id === items[0]?.id));
      const bucket = original?.name ?? named;
      if (deviceClass !== undefined) classIds.set(bucket, { ...classIds.get(bucket), [deviceClass]: id });
    }
    const buckets = visible.map(
      (bucket): Bucket => ({
        id: bucket.id,
        name: bucket.name,
        type: bucket.type_name,
        algorithm: bucket.alg,
        classIds: classIds.get(bucket.name) ?? {},
        items: bucket.items.map(({ id, weight }, index) => {
          const override = overrides.get(bucket.id)?.[index];
          return { id, weight: override === undefined ? weight : Math.round(override * 0x10000) };
        }),
      }),
    );
    const tunables = Object.entries(dump.tunables).flatMap(([key, value]): [string, number][] => {
      const isWritten = tunableNames.includes(key) || (key in newerTunables && value !== newerTunables[key]);
      return isWritten && typeof value === "number" ? [[key, value]] : [];
    });
    const placed = new Set(buckets.flatMap(({ items }) => items.map(({ id }) => id)));
    return {
      tunables: Object.fromEntries(tunables),
      types: dump.types.map((type) => ({ id: type.type_id, name: type.name })),
      // Ceph lists a placeholder named `deviceN` for each unused OSD ID. These placeholders are dropped.
      devices: dump.devices
        .filter((device) => device.name !== `device${device.id}` || placed.has(device.id))
        .map((device) => ({ id: device.id, deviceClass: device.class ?? null })),
      buckets,
      rules: dump.rules.map((rule) => ({
        id: rule.rule_id,
        name: rule.rule_name,
        type: ruleTypes[rule.type] ?? "replicated",
        steps: rule.steps.flat(),
      })),
    };
  });
