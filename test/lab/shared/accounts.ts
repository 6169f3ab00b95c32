import { expect, it } from "vitest";
import { minutes } from "../support/cluster.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("makes only the first account an administrator, and shows it on all members until it is removed", async () => {
    const namesOn = (node: string) =>
      expect.poll(
        async () => (await shared.json<{ name: string }[]>(node, "account", "list")).map(({ name }) => name),
        { timeout: 30_000, interval: 1000 },
      );
    const add = (node: string, name: string) =>
      shared.lab.run(node, ["microceph", "account", "add", name], {
        ...minutes(1),
        input: "seven green bottles\n",
      });
    await add("n1", "erin");
    await namesOn("n3").toEqual(["erin"]);
    await add("n3", "frank");
    expect(await shared.json("n3", "account", "list")).toMatchObject([
      { name: "erin", role: "administrator" },
      { name: "frank", role: "viewer" },
    ]);
    for (const name of ["erin", "frank"]) await shared.cluster.run("n3", "account", "remove", name);
    await namesOn("n1").toEqual([]);
  });
}
