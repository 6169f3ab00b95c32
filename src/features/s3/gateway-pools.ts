import type { CallOptions, CephCommands, Pool } from "../../ceph/command/commands.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { counted } from "../../ids/counted.ts";
import { roomOf, tooFewGroupsText } from "../../node/pool-places.ts";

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

/** Throws OSD_NEEDED unless Ceph's limit of placement groups leaves enough for all pools of the gateways. */
export async function checkGatewayCapacity(ceph: CephCommands, call: CallOptions): Promise<void> {
  const missing = missingGatewayPools(await ceph.pools(call));
  const { osds, room, usualSize } = await roomOf(ceph, call);
  const copies = missing.reduce((sum, { pgNum }) => sum + pgNum * usualSize, 0);
  if (copies <= room) return;
  throw new MicrocephError(
    "OSD_NEEDED",
    `S3 gateways need ${counted(missing.length, "more pool")}: ${tooFewGroupsText(osds, room, copies)}`,
  );
}
