import { expect, it } from "vitest";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("grants only one of two simultaneous maintenances, and restarts no monitor beside it", async () => {
    const { cluster } = shared;
    const hosts = ["n2", "n3"];
    const results = await Promise.all(
      hosts.map((host) => cluster.cli(host, "cluster", "maintenance", "enter", host)),
    );
    try {
      expect(results.map(({ exitCode }) => exitCode).sort(), JSON.stringify(results)).toEqual([0, 4]);
      expect((await cluster.cli("n1", "restart", "mon")).stderr).toContain("[STOP_REFUSED]");
    } finally {
      for (const host of hosts) await cluster.run(host, "cluster", "maintenance", "exit", host);
    }
    await cluster.settled("n1");
    await cluster.healthy("n1");
  });
}
