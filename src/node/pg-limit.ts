import type { CallOptions, CephCommands, OsdNode } from "#ceph/command/commands.ts";
import { fittingPgNum, pgCapacity } from "#ceph/plan/placement-groups.ts";
import { inClass } from "#ceph/plan/rule-names.ts";
import { poolDefault } from "#control/crush/crush-facts.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";

/** Pools that are created together. */
export interface NewPools {
  readonly count: number;
  /** The number of replicas; undefined means the default for new pools. */
  readonly size: number | undefined;
  /** The number of placement groups of each pool; undefined lets the cluster choose. */
  readonly pgNum?: number | undefined;
  /** The number of placement group replicas to leave free for other pools that are about to be created. */
  readonly reserved?: number;
  readonly scope?: Scope;
}

/**
 * The part of the cluster in which the limit is checked: the OSDs of one device class (all OSDs if `deviceClass` is
 * null), and the existing pools that use those OSDs.
 */
interface Scope {
  readonly deviceClass: string | null;
  readonly pools: readonly string[];
}

/**
 * The number of placement groups for each of the new pools, reduced if necessary to fit Ceph's limit per OSD
 * (`mon_max_pg_per_osd`). Throws OSD_NEEDED if the pools do not fit.
 */
export async function fittingGroups(
  ceph: CephCommands,
  request: NewPools,
  call: CallOptions,
): Promise<number> {
  const { osds, remaining, usualSize } = await pgCapacityOf(ceph, call, request.scope);
  const usualPgs = await poolDefault(ceph, "osd_pool_default_pg_num", call);
  const { count, size = usualSize, pgNum, reserved = 0 } = request;
  const fitting = fittingPgNum(remaining - reserved, { count, size, wanted: pgNum ?? usualPgs });
  if (fitting !== null && (pgNum === undefined || fitting === pgNum)) return fitting;
  const short = tooFewGroupsText(osds, remaining, reserved + count * size * (pgNum ?? usualPgs));
  throw needed(`${short}${pgNum === undefined ? "" : ", or request fewer placement groups with --pg-num"}`);
}

interface PgCapacity {
  readonly osds: number;
  /** How many more placement group replicas Ceph's limit allows. */
  readonly remaining: number;
  /** The default number of replicas of new pools. */
  readonly usualSize: number;
}

export async function pgCapacityOf(
  ceph: CephCommands,
  call: CallOptions,
  scope?: Scope,
): Promise<PgCapacity> {
  const [tree, pools, usualSize, perOsd] = await Promise.all([
    ceph.osdTree(call),
    ceph.pools(call),
    poolDefault(ceph, "osd_pool_default_size", call),
    poolDefault(ceph, "mon_max_pg_per_osd", call),
  ]);
  const sharing = pools.filter(({ name }) => scope?.pools.includes(name) ?? true);
  const osds = inClass(tree.osds, scope?.deviceClass).filter(({ reweight }) => reweight > 0).length;
  return { osds, remaining: pgCapacity({ pools: sharing, osds, perOsd }), usualSize };
}

export const tooFewGroupsText = (osds: number, remaining: number, copies: number): string =>
  `this change needs ${counted(copies, "more placement group replica")}, but with ${counted(osds, "OSD")}, Ceph allows only ${remaining} more: add a disk, or remove a pool`;

function needed(message: string): MicrocephError {
  return new MicrocephError("OSD_NEEDED", message);
}

/** The number of distinct disks, hosts or racks that these OSDs are on. */
export function countDomains(osds: readonly Pick<OsdNode, "host" | "rack">[], domain: string): number {
  if (domain === "osd") return osds.length;
  return new Set(osds.map(({ host, rack }) => (domain === "rack" ? (rack ?? host) : host))).size;
}
