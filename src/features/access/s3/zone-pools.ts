import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { adminConnection } from "#ceph/command/rbd.ts";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { rootPool } from "./gateway-pools.ts";

const readTimeoutMs = 60_000;
const zoneList = z.object({ zones: z.array(z.string()) });

type ZoneReader = Pick<DaemonDeps, "paths" | "run" | "log">;
type PoolTagger = Pick<CephCommands, "pools" | "run">;

/**
 * The pools that the output of `radosgw-admin zone get` names, each as `POOL` or `POOL:NAMESPACE`.
 * @param onlyField limits the result to the fields with this name, such as `index_pool`
 */
export function poolsOfZone(zone: unknown, onlyField?: string): string[] {
  if (typeof zone !== "object" || zone === null) return [];
  return Object.entries(zone).flatMap(([field, value]) => {
    const namesPool = typeof value === "string" && (field.endsWith("_pool") || field === "domain_root");
    if (!namesPool) return poolsOfZone(value, onlyField);
    return field === (onlyField ?? field) ? [value.split(":")[0] ?? ""] : [];
  });
}

/**
 * Adds the application tag `rgw` to every pool of a zone that lacks it, because a gateway's key reaches only tagged
 * pools. radosgw tags only the pools that it creates itself (rgw_init_ioctx). Other tags are kept. Idempotent.
 */
export async function tagZonePools(node: ZoneReader, ceph: PoolTagger, call: CallOptions): Promise<void> {
  const pools = await ceph.pools(call);
  // The zones are stored in the root pool, and radosgw-admin would create it.
  if (!pools.some(({ name }) => name === rootPool)) return;
  const untagged = pools.filter(
    ({ name, applications }) => !applications.includes("rgw") && !isCephsOwn(name, applications),
  );
  if (untagged.length === 0) return;
  const used = [rootPool, ...(await poolsOfAllZones(node, call))];
  for (const { name } of untagged.filter((pool) => used.includes(pool.name))) {
    await ceph.run(["osd", "pool", "application", "enable", name, "rgw", "--yes-i-really-mean-it"], call);
    node.log.info({ pool: name }, "added the application tag rgw to a pool of an S3 zone");
  }
}

async function poolsOfAllZones({ paths, run }: ZoneReader, { signal }: CallOptions): Promise<string[]> {
  const ask = async (...args: string[]): Promise<unknown> => {
    const options = { deadlineMs: readTimeoutMs, ...(signal && { signal }) };
    return JSON.parse((await run("radosgw-admin", [...args, ...adminConnection(paths)], options)).stdout);
  };
  return poolsOfZone(await readZones(ask));
}

/** The configuration of every zone. Reading it needs only the root pool. */
export async function readZones(ask: (...args: string[]) => Promise<unknown>): Promise<unknown[]> {
  const zones: unknown[] = [];
  for (const zone of zoneList.parse(await ask("zone", "list")).zones) {
    zones.push(await ask("zone", "get", `--rgw-zone=${zone}`));
  }
  return zones;
}
