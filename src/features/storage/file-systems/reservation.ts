// A restore can bring a file system back before its shares. A tag on its metadata pool keeps clients' keys out of the
// shares' part meanwhile, and is deleted with the file system.
import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import { type FileSystem, fileSystemsOf } from "./file-systems.ts";

const reservedTag = "microceph_shares";

/** Idempotent. */
export async function reserveForShares(ceph: CephCommands, fs: string, call: CallOptions): Promise<void> {
  const metadata = (await fileSystemsOf(ceph, call)).find(({ name }) => name === fs)?.metadata;
  const pool = (await ceph.pools(call)).find(({ id }) => id === metadata);
  if (pool !== undefined && pool.tags?.[reservedTag] === undefined)
    await ceph.run(["osd", "pool", "application", "set", pool.name, "cephfs", reservedTag, "reserved"], call);
}

export function isReservedForShares({ metadata }: FileSystem, pools: readonly Pool[]): boolean {
  return pools.some(({ id, tags }) => id === metadata && tags?.[reservedTag] !== undefined);
}
