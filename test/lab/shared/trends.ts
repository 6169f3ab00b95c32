import { expect, it } from "vitest";
import type { UsageTrend } from "#features/monitoring/trends/contract.ts";
import { minutes } from "../support/cluster.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";
import { movedMebibytes, trafficOn, whenMeasuring, writeAndRead } from "../support/traffic.ts";

export function gate(shared: SharedCluster): void {
  it("counts what a client writes and reads once, and lists the pool's usage", async () => {
    const { lab, cluster } = shared;
    const transfer = async () => {
      await whenMeasuring(lab, "n2");
      const before = movedMebibytes(await trafficOn(lab, "n2"));
      await writeAndRead(cluster, "n1", 16);
      return lab.waitFor(
        "the traffic to be counted",
        async (note) => {
          const trend = await trafficOn(lab, "n2");
          const after = movedMebibytes(trend);
          const moved = { read: after.read - before.read, written: after.written - before.written };
          note(moved);
          return moved.read > 15 && { trend, ...moved };
        },
        { deadlineMs: 25_000, everyMs: 1000 },
      );
    };
    // The previous gate restarts all daemons. An interval soon after a restart can be a gap, whose traffic is not counted.
    const { trend, read, written } = await transfer().catch(transfer);
    // Counting the replicas would give 48 MiB. An OSD that is late to answer is estimated, which can give 24 MiB.
    for (const mebibytes of [read, written]) {
      expect(mebibytes).toBeGreaterThan(15);
      expect(mebibytes).toBeLessThan(26);
    }
    expect(trend.writeLatencyMs.findLast((ms) => ms !== null)).toBeGreaterThan(0);
    expect(trend.readLatencyMs.findLast((ms) => ms !== null)).toBeGreaterThan(0);
    expect((await trafficOn(lab, "n2", "month")).writeBytesPerSecond[0]).toBeNull();

    const items = await lab.waitFor(
      "the usage of the pool",
      async (note) => {
        const { items } = (await lab.get("n2", "/1.0/trends/usage")) as UsageTrend;
        note(items.map(({ history: _, ...item }) => item));
        return items.some(({ kind, name, bytes }) => kind === "pool" && name === "data" && bytes) && items;
      },
      { ...minutes(1), everyMs: 1000 },
    );
    expect(items[0]).toMatchObject({ kind: "cluster", freeBytes: expect.any(Number) });
    expect(await lab.get("n2", "/1.0/trends/links")).toEqual({ broken: [], slow: [] });
  });
}
