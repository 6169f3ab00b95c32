import { z } from "zod";
import { runProgram } from "#process/run-program.ts";
import type { AdminPaths } from "./admin-task.ts";
import { adminConnection, CephProgram } from "./rbd.ts";
import { parseAnswer } from "./schemas.ts";

const statusSchema = z.object({ watchers: z.array(z.object({ address: z.string() })) });

/** Who has an image open. Each address looks like `192.0.2.1:0/3398239`. */
export interface ImageWatchers {
  readonly clients: readonly string[];
  /** The rbd-mirror daemons of both sites. */
  readonly mirrors: readonly string[];
}

/**
 * Lists the clients and the rbd-mirror daemons that have an image open. A watcher counts as a mirror daemon if it also
 * watches the pool's object `rbd_mirroring`. Ceph's own library uses the same test.
 * @param spec POOL/IMAGE or POOL/NAMESPACE/IMAGE
 */
export async function imageWatchers(
  paths: AdminPaths,
  spec: string,
  signal: AbortSignal,
): Promise<ImageWatchers> {
  const status = await CephProgram.own(paths).json("rbd", ["status", spec], { signal });
  const addresses = parseAnswer("rbd status", statusSchema, status).watchers.map(({ address }) => address);
  if (addresses.length === 0) return { clients: [], mirrors: [] };
  const [pool, namespace] = spec.split("/").slice(0, -1);
  const where = [`--pool=${pool}`, ...(namespace === undefined ? [] : [`--namespace=${namespace}`])];
  // The object does not exist in a pool that was never mirrored.
  const { stdout } = await runProgram(
    "rados",
    [...adminConnection(paths), ...where, "listwatchers", "rbd_mirroring"],
    { deadlineMs: 30_000, signal, okCodes: [0, 1, 2] },
  );
  const isMirror = (address: string): boolean => stdout.includes(`watcher=${address} `);
  return { clients: addresses.filter((one) => !isMirror(one)), mirrors: addresses.filter(isMirror) };
}

/** The hosts of these watchers, each listed once. */
export function hostsOfWatchers(addresses: readonly string[]): string[] {
  return [...new Set(addresses.map((address) => address.replace(/:\d+\/\d+$/, "")))];
}
