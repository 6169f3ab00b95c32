import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";

const callTimeoutMs = 30_000;

const dumpSchema = z.object({
  pools: z.array(
    z.object({
      pool: z.int(),
      pool_name: z.string(),
      application_metadata: z.record(z.string(), z.record(z.string(), z.string())).optional(),
    }),
  ),
});
const listSchema = z.array(z.object({ name: z.string(), data_pools: z.array(z.string()).default([]) }));
/** The tag that records a data pool's file system while Ceph's own `data` tag is temporarily removed. */
const pendingTag = "microceph_data_of";

/** A file system, as the application metadata of its pools describes it. */
export interface FileSystem {
  readonly name: string;
  readonly metadata: string;
  /** The first pool is the default data pool. */
  readonly data: readonly [string, ...string[]];
}

/** Finds the file systems in the answer of `osd dump`. Each pool of a file system carries that file system's name. */
export function fileSystemsOf(answer: unknown): FileSystem[] {
  const pools = dumpSchema
    .parse(answer)
    .pools.toSorted((a, b) => a.pool - b.pool)
    .map(({ pool_name: pool, application_metadata: uses }) => ({ pool, ...uses?.cephfs }))
    .map(({ pool, ...use }) => ({
      pool,
      use: use as { metadata?: string; data?: string; [pendingTag]?: string },
    }));
  return pools.flatMap(({ pool: metadata, use }): FileSystem[] => {
    const name = use.metadata;
    const [first, ...more] = pools.flatMap((one) =>
      (one.use.data ?? one.use[pendingTag]) === name ? [one.pool] : [],
    );
    return name === undefined || first === undefined ? [] : [{ name, metadata, data: [first, ...more] }];
  });
}

/**
 * Recreates the file systems after the monitors were lost. Their metadata is still in the pools, and only the FSMap is
 * gone (Ceph's documentation, "Recovering the file system after catastrophic Monitor store loss"). Idempotent.
 * @returns the names of the file systems
 */
export async function restoreFileSystems(
  ceph: Pick<CephCommands, "run">,
  signal: AbortSignal,
): Promise<string[]> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const found = fileSystemsOf(await ceph.run(["osd", "dump"], call));
  if (found.length === 0) return [];
  const present = new Set(listSchema.parse(await ceph.run(["fs", "ls"], call)).map(({ name }) => name));
  for (const { name, metadata, data } of found) {
    const [first, ...more] = data;
    if (!present.has(name)) {
      await ceph.run(["fs", "new", name, metadata, first, "--force", "--recover"], call);
    }
    for (const pool of more) await addDataPool(ceph, name, pool, call);
    await ceph.run(["fs", "set", name, "joinable", "true"], call);
  }
  return found.map(({ name }) => name);
}

/**
 * Adds a further data pool to a file system. Idempotent. Ceph refuses a pool whose `data` tag names any file system, even
 * this one, so the tag is removed first. Adding the pool sets it again.
 */
export async function addDataPool(
  ceph: Pick<CephCommands, "run">,
  name: string,
  pool: string,
  call: CallOptions,
): Promise<void> {
  const tag = (verb: "set" | "rm", ...args: string[]): Promise<unknown> =>
    ceph.run(["osd", "pool", "application", verb, pool, "cephfs", ...args], call);
  const listed = listSchema.parse(await ceph.run(["fs", "ls"], call));
  if (!listed.some((one) => one.name === name && one.data_pools.includes(pool))) {
    await tag("set", pendingTag, name);
    await tag("rm", "data");
    await ceph.run(["fs", "add_data_pool", name, pool], call);
  }
  await tag("rm", pendingTag);
}
