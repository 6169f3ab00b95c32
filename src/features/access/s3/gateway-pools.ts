import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import { recordNewPool } from "#control/crush/copy-records.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import { pgCapacityOf, tooFewGroupsText } from "#node/pg-limit.ts";

interface GatewayPool {
  readonly name: string;
  readonly pgNum: number;
  /**
   * The pool holds many small keys. It gets the autoscaler bias that radosgw would set, so it grows sooner than its
   * size suggests.
   */
  readonly keys?: true;
}

/**
 * This pool is created last. If it exists, the pools are complete, or a gateway or an operator has created their own.
 */
export const rootPool = ".rgw.root";
/** The only pool that may be erasure-coded. */
export const dataPool = "default.rgw.buckets.data";
export const logPool = "default.rgw.log";
/**
 * The pools of the S3 gateways in Ceph's default zone. If radosgw created them on demand, each would soon have 32
 * placement groups, and three disks would have no capacity for other pools.
 */
export const gatewayPools: readonly GatewayPool[] = [
  { name: dataPool, pgNum: 16 },
  { name: "default.rgw.buckets.index", pgNum: 8, keys: true },
  { name: "default.rgw.buckets.non-ec", pgNum: 8 },
  { name: logPool, pgNum: 8 },
  { name: "default.rgw.control", pgNum: 8 },
  { name: "default.rgw.meta", pgNum: 8, keys: true },
  { name: rootPool, pgNum: 8 },
];

/** The pools that must be created before the first gateway starts; empty if the root pool already exists. */
export function missingGatewayPools(pools: readonly Pick<Pool, "name">[]): readonly GatewayPool[] {
  const existing = pools.map(({ name }) => name);
  return existing.includes(rootPool) ? [] : gatewayPools.filter(({ name }) => !existing.includes(name));
}

/** Creates the pools. If it is interrupted, the next run completes it. */
export async function ensureGatewayPools(ceph: CephCommands, call: CallOptions): Promise<void> {
  const missing = missingGatewayPools(await ceph.pools(call));
  if (missing.length === 0) return;
  for (const { name, pgNum, keys } of gatewayPools) {
    // Ceph refuses to create a replicated pool under the name of an erasure-coded one.
    if (missing.some((pool) => pool.name === name)) await ceph.createPool(name, { ...call, pgNum });
    await recordNewPool(ceph, name, call);
    if (keys) await biasAutoscaler(ceph, name, call);
    await ceph.enableApplication(name, "rgw", call);
  }
}

export function biasAutoscaler(
  ceph: Pick<CephCommands, "setPool">,
  pool: string,
  call: CallOptions,
): Promise<void> {
  return ceph.setPool(pool, "pg_autoscale_bias", "4", call);
}

/** Throws OSD_NEEDED unless Ceph's limit of placement groups leaves enough for all pools of the gateways. */
export async function checkGatewayCapacity(ceph: CephCommands, call: CallOptions): Promise<void> {
  const missing = missingGatewayPools(await ceph.pools(call));
  const { osds, remaining, usualSize } = await pgCapacityOf(ceph, call);
  const copies = missing.reduce((sum, { pgNum }) => sum + pgNum * usualSize, 0);
  if (copies <= remaining) return;
  throw new MicrocephError(
    "OSD_NEEDED",
    `S3 gateways need ${counted(missing.length, "more pool")}: ${tooFewGroupsText(osds, remaining, copies)}`,
  );
}
