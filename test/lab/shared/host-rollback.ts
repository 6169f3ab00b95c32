import { expect, it } from "vitest";
import type { SharedCluster } from "../support/shared-cluster.ts";

// test/long/rolled-back.test.ts runs the recovery itself, which needs a cluster with one monitor.
export function gate(shared: SharedCluster): void {
  it("finds no rollback in a cluster that was never restored, and refuses to recover it", async () => {
    const refused = await shared.cluster.cli(
      "n1",
      "cluster",
      "recover",
      "--rolled-back",
      "--yes-i-really-mean-it",
    );
    expect(refused.stderr).toContain("no member has found signs of a rollback");
  });
}
