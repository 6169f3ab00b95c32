import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { recordNewPool } from "#control/crush/copy-records.ts";
import { nfsPool } from "./ganesha-config.ts";

/** Creates the pool in which the gateways record which clients may reclaim locks. Idempotent. */
export async function ensureNfsPool(ceph: CephCommands, call: CallOptions): Promise<void> {
  const pool = (await ceph.pools(call)).find(({ name }) => name === nfsPool);
  if (pool === undefined) await ceph.createPool(nfsPool, { ...call, pgNum: 1, fixed: true });
  if (pool?.applications.includes("nfs") === true) return;
  await recordNewPool(ceph, nfsPool, call);
  await ceph.enableApplication(nfsPool, "nfs", call);
}
