import { z } from "zod";
import type { CephCommands } from "../../ceph/command/commands.ts";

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
const listSchema = z.array(z.object({ name: z.string() }));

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
    .map(({ pool, ...use }) => ({ pool, use: use as { metadata?: string; data?: string } }));
  return pools.flatMap(({ pool: metadata, use }): FileSystem[] => {
    const name = use.metadata;
    const [first, ...more] = pools.flatMap((one) => (one.use.data === name ? [one.pool] : []));
    return name === undefined || first === undefined ? [] : [{ name, metadata, data: [first, ...more] }];
  });
}

/**
 * Recreates the file systems after the monitors were lost. Their metadata is still in the pools, and only the FSMap is
 * gone (Ceph's documentation, "Recovering the file system after catastrophic Monitor store loss"). Idempotent.
 * @returns the names of the file systems
 */
export async function restoreFileSystems(ceph: CephCommands, signal: AbortSignal): Promise<string[]> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const found = fileSystemsOf(await ceph.run(["osd", "dump"], call));
  if (found.length === 0) return [];
  const present = new Set(listSchema.parse(await ceph.run(["fs", "ls"], call)).map(({ name }) => name));
  for (const { name, metadata, data } of found) {
    const [first, ...more] = data;
    if (!present.has(name)) {
      await ceph.run(["fs", "new", name, metadata, first, "--force", "--recover"], call);
    }
    for (const pool of more) await ceph.run(["fs", "add_data_pool", name, pool], call);
    await ceph.run(["fs", "set", name, "joinable", "true"], call);
  }
  return found.map(({ name }) => name);
}
