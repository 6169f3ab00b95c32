import type { CallOptions, CephCommands, Pool } from "../../ceph/command/commands.ts";
import { nfsPool } from "../nfs/ganesha-config.ts";

interface GatewayPool {
  readonly name: string;
  readonly pgNum: number;
  /** Many small keys: as gateways set it, so that it grows sooner than by its bytes. */
  readonly keys?: true;
}

/** It is made last: once it is there, a gateway or an operator has made what they need. */
const rootPool = ".rgw.root";
/**
 * What S3 gateways keep in Ceph's default zone. Made by themselves, one by one as they are needed, each would soon have
 * 32 placement groups, which is more than three disks have room for beside anything else.
 */
const gatewayPools: readonly GatewayPool[] = [
  { name: "default.rgw.buckets.data", pgNum: 16 },
  { name: "default.rgw.buckets.index", pgNum: 8, keys: true },
  { name: "default.rgw.buckets.non-ec", pgNum: 8 },
  { name: "default.rgw.log", pgNum: 8 },
  { name: "default.rgw.control", pgNum: 8 },
  { name: "default.rgw.meta", pgNum: 8, keys: true },
  { name: rootPool, pgNum: 8 },
];

/** Those that are to be made before the first gateway comes; none where somebody has made theirs. */
export function missingGatewayPools(pools: readonly Pick<Pool, "name">[]): readonly GatewayPool[] {
  const there = pools.map(({ name }) => name);
  return there.includes(rootPool) ? [] : gatewayPools.filter(({ name }) => !there.includes(name));
}

/** Idempotent; cut off, it completes when it is run again. */
export async function ensureGatewayPools(ceph: CephCommands, call: CallOptions): Promise<void> {
  if (missingGatewayPools(await ceph.pools(call)).length === 0) return;
  for (const { name, pgNum, keys } of gatewayPools) {
    await ceph.createPool(name, { ...call, pgNum });
    if (keys) await ceph.setPool(name, "pg_autoscale_bias", "4", call);
    await ceph.enableApplication(name, "rgw", call);
  }
}

/** Where NFS gateways keep who may claim locks again. Idempotent. */
export async function ensureNfsPool(ceph: CephCommands, call: CallOptions): Promise<void> {
  const pool = (await ceph.pools(call)).find(({ name }) => name === nfsPool);
  if (pool === undefined) await ceph.createPool(nfsPool, { ...call, pgNum: 1, fixed: true });
  if (pool?.applications.includes("nfs") !== true) await ceph.enableApplication(nfsPool, "nfs", call);
}
