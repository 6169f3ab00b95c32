import { expect, it } from "vitest";
import type { Advice } from "#features/monitoring/advise/contract.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("reports what the three disks hold, and that three hosts limit the cluster", async () => {
    const { space, recommendations } = await shared.json<Advice>("n2", "advise");
    expect(space).toMatchObject([{ hosts: 3, disks: 3, copies: 3, erasure: null }]);
    expect((space[0]?.replicated_bytes ?? 0) / 2 ** 30).toBeCloseTo(0.85, 1);
    expect(recommendations.map(({ text }) => text).join()).toContain("A fourth host");
  });
}
