import { expect, it } from "vitest";
import { minutes } from "../support/cluster.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("shows an account on the other members, until one of them removes it", async () => {
    const namesOn = (node: string) =>
      expect.poll(
        async () => (await shared.json<{ name: string }[]>(node, "account", "list")).map(({ name }) => name),
        { timeout: 30_000, interval: 1000 },
      );
    const add = ["microceph", "account", "add", "erin", "--role", "viewer"];
    await shared.lab.run("n1", add, { ...minutes(1), input: "seven green bottles\n" });
    await namesOn("n3").toEqual(["erin"]);
    await shared.cluster.run("n3", "account", "remove", "erin");
    await namesOn("n1").toEqual([]);
  });
}
