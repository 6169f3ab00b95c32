import { expect, it } from "vitest";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("keeps one member's log level across a restart of its daemon", async () => {
    const { lab, cluster } = shared;
    const level = async (node: string): Promise<string> =>
      (await cluster.run(node, "log", "get-level")).trim();
    const before = await level("n3");
    await cluster.run("n3", "log", "set-level", "debug");
    await lab.kill("n3", "daemon");
    await lab.start("n3");
    await cluster.formed(["n1", "n2", "n3"]);
    expect([await level("n1"), await level("n3")]).toEqual([before, "5"]);
    await cluster.run("n3", "log", "set-level", before);
    await cluster.seated("n3", 3);
  });
}
