import { pino } from "pino";
import { expect, it } from "vitest";
import type { Pool } from "#ceph/command/commands.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { poolsOfZone, tagZonePools } from "#features/access/s3/zone-pools.ts";

it("finds a zone's pools at every depth, without their namespaces", () => {
  const zone = {
    name: "default",
    domain_root: "meta:root",
    log_pool: "log",
    placement_pools: [
      {
        key: "default-placement",
        val: { index_pool: "index", storage_classes: { COLD: { data_pool: "cold" } } },
      },
    ],
  };
  expect(poolsOfZone(zone)).toEqual(["meta", "log", "index", "cold"]);
});

/** Runs `tagZonePools` on pools with these tags. @returns the pools that it tagged, and its calls of radosgw-admin */
async function tag(tags: Record<string, string[]>): Promise<{ tagged: string[]; reads: number }> {
  const result: { tagged: string[]; reads: number } = { tagged: [], reads: 0 };
  const sizes = { size: 3, minSize: 2, crushRule: 0, pgNum: 8, pgNumSoon: 8, erasure: false };
  const pools: Pool[] = Object.entries(tags).map(([name, applications], id) => ({
    ...sizes,
    id,
    name,
    applications,
  }));
  const zones: Record<string, object> = {
    "--rgw-zone=east": { log_pool: "log:gc", data_pool: "cold" },
    "--rgw-zone=west": { data_pool: "shared", index_pool: "absent" },
  };
  await tagZonePools(
    {
      paths: cephPaths("/state"),
      log: pino({ level: "silent" }),
      run: async (_program, [, verb, zone = ""]) => {
        result.reads += 1;
        const answer = verb === "list" ? { zones: ["east", "west"] } : zones[zone];
        return { exitCode: 0, stdout: JSON.stringify(answer), stderr: "" };
      },
    },
    { pools: async () => pools, run: async ([, , , , pool = ""]) => result.tagged.push(pool) },
    {},
  );
  return result;
}

it("tags the pools of all zones that lack the tag, and no other pool", async () => {
  const pools = {
    ".rgw.root": ["rgw"],
    log: ["rgw"],
    cold: [],
    shared: ["other"],
    images: ["rbd"],
    spare: [],
  };
  expect((await tag(pools)).tagged).toEqual(["cold", "shared"]);
});

it("does not start radosgw-admin in a cluster without S3 or without other pools", async () => {
  expect((await tag({ images: ["rbd"] })).reads).toBe(0);
  expect((await tag({ ".rgw.root": ["rgw"], ".mgr": ["mgr"] })).reads).toBe(0);
});
