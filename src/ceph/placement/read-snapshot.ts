import type { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { CallOptions, CephCommands } from "../command/commands.ts";
import { query } from "../command/schemas.ts";
import { hashShare } from "./group-hash.ts";
import type { GroupFacts, OsdDisks, PlacementSnapshot, PoolFacts } from "./snapshot.ts";
import {
  crushMapSchema,
  groupReportsSchema,
  osdMapSchema,
  osdOrNull,
  osdUsageSchema,
  poolBytesSchema,
  unfoundSchema,
} from "./snapshot-schemas.ts";

type OsdMap = z.infer<typeof osdMapSchema>;
type GroupReport = z.infer<typeof groupReportsSchema>["pg_stats"][number];

export interface SnapshotOptions extends CallOptions {
  /** Assume that each pool's data is spread evenly over its groups. This reads far less, so use it for polling. */
  readonly brief?: boolean;
  /** Read only the monitors' maps, which needs no manager. Predicted mappings are right, but all sizes are 0. */
  readonly withoutUsage?: boolean;
  readonly disks?: OsdDisks | undefined;
}

/**
 * Ceph's full report (`pg dump pgs`) takes about 5 KB for each placement group. If the cluster has more placement
 * groups than this, only the brief report is read, and each pool's data is assumed to be spread evenly. That assumption
 * is accurate in such a cluster, because each OSD holds many placement groups.
 */
const mostDetailedGroups = 1024;

/** Reads Ceph's maps and usage. Throws NOT_READY while no manager is active, because only a manager knows the usage. */
export async function readSnapshot(
  ceph: Pick<CephCommands, "run" | "mgrStat">,
  { brief = false, withoutUsage = false, disks, ...call }: SnapshotOptions = {},
): Promise<PlacementSnapshot> {
  const read = <Answer>(command: readonly string[], schema: z.ZodType<Answer>): Promise<Answer> =>
    query(ceph, command, schema, call);
  if (!withoutUsage && !(await ceph.mgrStat(call)).available) {
    throw new MicrocephError("NOT_READY", "no Ceph manager is active, so the usage of the OSDs is unknown");
  }
  const osdMap = await read(["osd", "dump"], osdMapSchema);
  const groupCount = osdMap.pools.reduce((sum, pool) => sum + pool.pg_num, 0);
  const detail = brief || groupCount > mostDetailedGroups ? "pgs_brief" : "pgs";
  // The CRUSH map is read after the OSD map, so that the CRUSH map contains the rule of every pool in the OSD map.
  const [crush, osdUsage, poolBytes, reports] = await Promise.all([
    read(["osd", "crush", "dump"], crushMapSchema),
    withoutUsage ? { nodes: [] } : read(["osd", "df"], osdUsageSchema),
    withoutUsage ? { pools: [] } : read(["df"], poolBytesSchema),
    withoutUsage || groupCount === 0 ? { pg_stats: [] } : read(["pg", "dump", detail], groupReportsSchema),
  ]);
  const usageOf = new Map(osdUsage.nodes.map((node) => [node.id, node]));
  // The brief report lacks the unfound objects, which a group's state shows only once its recovery has stalled.
  const mayHideUnfound =
    !brief && detail === "pgs_brief" && reports.pg_stats.some(({ state }) => state.includes("degraded"));
  const hidesUnfound = mayHideUnfound && (await read(["status"], unfoundSchema)).pgmap.unfound_objects > 0;
  const groupsOf = groupReader(osdMap, reports.pg_stats, hidesUnfound);
  const flagged = Object.entries(osdMap.crush_node_flags).filter(([, flags]) => flags.includes("noout"));
  return {
    epoch: osdMap.epoch,
    flags: osdMap.flags_set,
    ...(flagged.length > 0 && { nooutBuckets: flagged.map(([bucket]) => bucket) }),
    ratios: {
      nearfull: osdMap.nearfull_ratio,
      backfillfull: osdMap.backfillfull_ratio,
      full: osdMap.full_ratio,
    },
    crush,
    osds: osdMap.osds.map(({ osd, up, up_from, weight, state }) => ({
      id: osd,
      up: up === 1,
      ...(up_from !== undefined && { upFrom: up_from }),
      reweight: weight,
      ...(state.includes("autoout") && { isAutoOut: true }),
      ...(state.includes("noout") && { hasNoout: true }),
      sizeBytes: (usageOf.get(osd)?.kb ?? 0) * 1024,
      usedBytes: (usageOf.get(osd)?.kb_used ?? 0) * 1024,
      dataBytes: (usageOf.get(osd)?.kb_used_data ?? 0) * 1024,
      ...(disks?.has(osd) && { disks: disks.get(osd) }),
    })),
    pools: osdMap.pools.map((pool): PoolFacts => {
      const erasure = pool.type === 3;
      const k = osdMap.erasure_code_profiles[pool.erasure_code_profile]?.k ?? pool.min_size;
      const dataShards = erasure ? k : 1;
      const {
        stored = 0,
        bytes_used = 0,
        max_avail,
      } = poolBytes.pools.find(({ id }) => id === pool.pool)?.stats ?? {};
      return {
        id: pool.pool,
        name: pool.pool_name,
        size: pool.size,
        minSize: pool.min_size,
        erasure,
        dataShards,
        rule: crush.rules.find(({ id }) => id === pool.crush_rule)?.name ?? String(pool.crush_rule),
        placements: Math.min(pool.pg_num, pool.pg_placement_num_target),
        applications: Object.keys(pool.application_metadata),
        storedBytes: stored,
        ...(max_avail !== undefined && { reportedFreeBytes: max_avail }),
        quotaBytes: pool.quota_max_bytes,
        groups: scaled(groupsOf(pool, stored, dataShards), pool.size, bytes_used),
      };
    }),
  };
}

/** Returns a function that lists the groups of a pool, with their logical sizes. */
function groupReader(
  osdMap: OsdMap,
  reports: readonly GroupReport[],
  hidesUnfound: boolean,
): (pool: OsdMap["pools"][number], storedBytes: number, dataShards: number) => GroupFacts[] {
  const reportOf = new Map(reports.map((report) => [report.pgid, report]));
  const upmaps = new Map(osdMap.pg_upmap.map(({ pgid, osds }) => [pgid, osds]));
  const upmapItems = new Map(osdMap.pg_upmap_items.map(({ pgid, mappings }) => [pgid, mappings]));
  return (pool, storedBytes, dataShards) =>
    Array.from({ length: pool.pg_num }, (_, index): GroupFacts => {
      const id = `${pool.pool}.${index.toString(16)}`;
      const report = reportOf.get(id);
      const bytes = report?.stat_sum?.num_bytes ?? storedBytes * hashShare(index, pool.pg_num);
      const upmap = upmaps.get(id);
      const items = upmapItems.get(id)?.map(({ from, to }) => [from, to] as const);
      return {
        state: report?.state ?? "unknown",
        acting: report?.acting.map(osdOrNull) ?? [],
        up: report?.up.map(osdOrNull) ?? [],
        complete: report === undefined ? [] : completeOsds(report, hidesUnfound),
        ...(report?.reported_epoch !== undefined && { reportedEpoch: report.reported_epoch }),
        copyBytes: Math.max(0, bytes) / dataShards,
        ...(report?.last_scrub_stamp !== undefined && { scrubbedAt: report.last_scrub_stamp }),
        ...(upmap && { upmap }),
        ...(items && { upmapItems: items }),
      };
    });
}

/**
 * The acting OSDs that have all objects of a placement group. In a degraded group, an acting OSD may still lack
 * objects. Ceph's `ok-to-stop` makes the same distinction.
 */
function completeOsds(
  { state, acting, avail_no_missing: listed, stat_sum }: GroupReport,
  hidesUnfound: boolean,
): number[] {
  // A group in one of these states can have a full acting set, although no acting OSD has all objects.
  if (/\b(down|incomplete|\w*unfound)\b/.test(state)) return [];
  const osds = acting.filter((osd) => osdOrNull(osd) !== null);
  if (!/\bdegraded\b/.test(state)) return osds;
  if (hidesUnfound || (stat_sum?.num_objects_unfound ?? 0) > 0) return [];
  if (listed !== undefined && listed.length > 0) {
    return osds.filter((osd) => listed.some((shard) => Number.parseInt(shard, 10) === osd));
  }
  // `pg dump pgs_brief` does not say which OSD is recovering, so the last acting OSD is assumed to be incomplete.
  return /\brecover(ing|y_\w+)\b/.test(state) ? osds.slice(0, -1) : osds;
}

/**
 * Scales the logical sizes of a pool's placement groups to the disk space that the pool really occupies
 * (`allocatedBytes`). Logical size and disk space differ because of compression, sparse objects and small objects. If
 * replicas are missing, it is unknown whether `allocatedBytes` still counts the missing replicas. The scale factor is
 * then known only within a range, and the value in that range that is closest to 1 is used.
 */
function scaled(groups: readonly GroupFacts[], size: number, allocatedBytes: number): readonly GroupFacts[] {
  const total = (copies: (group: GroupFacts) => number): number =>
    groups.reduce((sum, group) => sum + group.copyBytes * copies(group), 0);
  const whole = total(() => size);
  if (allocatedBytes === 0) return groups;
  if (whole === 0)
    return groups.map((group) => ({ ...group, copyBytes: allocatedBytes / size / groups.length }));
  const present = total(({ complete }) => Math.min(size, complete.length));
  const factor = Math.max(allocatedBytes / whole, Math.min(1, allocatedBytes / present));
  return groups.map((group) => ({ ...group, copyBytes: group.copyBytes * factor }));
}
