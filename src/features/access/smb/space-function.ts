import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";

/**
 * Converts the free space that CephFS reports into the bytes that clients can write:
 * `min((reported - reserveBytes) * factor, mostBytes)`.
 */
export interface SpaceFunction {
  readonly reserveBytes: number;
  readonly factor: number;
  readonly mostBytes: number;
}

/**
 * The function that gives `writableBytes` now, and reaches zero when the pool stops accepting writes. Null if no space is
 * left, or if the pool is only unavailable. The previous function is right in both cases, and a client that saw a full
 * disk during a failover could delete old backups.
 * @param dataPools how many data pools the file system has
 */
export function spaceFunction(
  { pools, osds }: Pick<PlacementSnapshot, "pools" | "osds">,
  poolName: string | undefined,
  writableBytes: number | null,
  dataPools: number,
): SpaceFunction | null {
  const pool = pools.find(({ name }) => name === poolName);
  if (pool === undefined || !writableBytes) return null;
  if (dataPools > 1) {
    // CephFS then reports the raw free space of all OSDs, which also grows with a deletion in another device class.
    const rawBytes = osds.reduce((sum, osd) => sum + osd.sizeBytes - osd.usedBytes, 0);
    const factor = pool.dataShards / pool.size;
    return { reserveBytes: Math.max(0, rawBytes - writableBytes / factor), factor, mostBytes: writableBytes };
  }
  const { reportedFreeBytes: reported, quotaBytes } = pool;
  if (!reported) return null;
  const mostBytes = Number.MAX_SAFE_INTEGER;
  // Ceph's figure ignores a pool's quota. Without one, both figures reach zero when the same OSD is full.
  return quotaBytes > 0
    ? { reserveBytes: Math.max(0, reported - writableBytes), factor: 1, mostBytes }
    : { reserveBytes: 0, factor: writableBytes / reported, mostBytes };
}

/** The format that packaging/samba/free-space.c reads. It has no decimal point, which depends on the locale. */
export function spaceFunctionText({ reserveBytes, factor, mostBytes }: SpaceFunction): string {
  return `${Math.ceil(reserveBytes)} ${Math.floor(factor * 1e6)} ${Math.floor(mostBytes)}\n`;
}
