import { expect, it } from "vitest";
import { minutes } from "../support/cluster.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("prints alert rules that Prometheus accepts, and queries only metrics that a member exports", async () => {
    const { lab, cluster } = shared;
    const rules = await cluster.run("n1", "metrics", "--alerts");
    expect(await lab.run("n1", ["promtool", "check", "rules"], { input: rules })).toContain("SUCCESS");

    const queries = rules + (await cluster.run("n1", "metrics", "--grafana"));
    const queried = [...new Set(queries.match(/\bmicroceph_\w+/g))];
    expect(queried).toContain("microceph_quorum");
    const missing = async (): Promise<string[]> => {
      const metrics = await cluster.run("n1", "metrics");
      return queried.filter((name) => !new RegExp(`^${name}[ {]`, "m").test(metrics));
    };
    await expect.poll(missing, { timeout: minutes(2).deadlineMs, interval: 1000 }).toEqual([]);
  });
}
