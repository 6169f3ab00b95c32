import { formatBytes } from "#ids/byte-size.ts";
import type { Space } from "./contract.ts";

interface ThinImage {
  readonly data_pool: string;
  readonly bytes: number;
  /** Null if unknown. */
  readonly used_bytes: number | null;
}

type Writable = Pick<Space, "pool" | "writableBytes">;

/** Null if the unwritten part of an image fits into the free space. A new pool has the space of the largest pool. */
export function overcommitWarning(
  { data_pool: pool, bytes, used_bytes: used }: ThinImage,
  { pools, space }: { readonly pools: readonly Writable[]; readonly space: Writable | null },
): string | null {
  const free = (pools.find((one) => one.pool === pool) ?? space)?.writableBytes ?? null;
  if (free !== null && bytes - (used ?? 0) <= free) return null;
  const offer = `The virtual disk offers ${formatBytes(bytes)}`;
  const effect = "the cluster becomes full, which stops all writes, also to shares";
  return free === null
    ? `${offer}, and the cluster's free space is unknown. If the data does not fit, ${effect}.`
    : `${offer}, but the cluster has space for only ${formatBytes(free)} more. If the client writes more than that, ${effect}.`;
}
