import { expect, it } from "vitest";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { minutes } from "../support/cluster.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";
import { toleratedFailures } from "../support/tolerated-failures.ts";

export function gate(shared: SharedCluster): void {
  it("reports that any host may fail, and free space that agrees with Ceph's", async () => {
    const pool = await shared.lab.waitFor(
      "the capacity of the pool",
      async (note) => {
        const { pools, survives } = await shared.json<Capacity>("n2", "capacity");
        note({ pools, survives });
        const data = pools.find(({ pool, writableBytes }) => pool === "data" && writableBytes !== null);
        return toleratedFailures(survives) === "any one host" && data;
      },
      { ...minutes(2), everyMs: 1000 },
    );
    expect(pool).toMatchObject({ size: 3, failure_domain: "host", places: 3 });
    // Every OSD has a replica of every object, so Ceph's simpler estimate is accurate here.
    type Usage = { pools: { name: string; stats: { max_avail: number } }[] };
    const { pools } = await shared.cluster.cephJson<Usage>("n1", "df");
    const available = pools.find(({ name }) => name === "data")?.stats.max_avail ?? 0;
    expect(Math.abs((pool.writableBytes ?? 0) / available - 1)).toBeLessThan(0.15);
  });
}
