// The support code of the other tests in this directory must clean up after machines in any state.
import { existsSync } from "node:fs";
import { expect, it } from "vitest";
import { run } from "../../scripts/lab/run.ts";
import { StockNetwork } from "./support/stock-machines.ts";
import { stockTree } from "./support/stock-tree.ts";

it("removes the namespaces of a machine that has powered itself off during a command", async () => {
  const tree = await stockTree("trixie", []);
  const network = await StockNetwork.create();
  try {
    const machine = await network.add(tree);
    await machine.type("systemctl poweroff; sleep infinity");
    const processes = (): Promise<string> => run("ip", ["netns", "pids", `${network.namespace}-n1`]);
    await expect.poll(processes, { timeout: 60_000, interval: 500 }).toBe("");
  } finally {
    await network.remove();
  }
  expect(
    [network.namespace, `${network.namespace}-n1`].filter((name) => existsSync(`/run/netns/${name}`)),
  ).toEqual([]);
  expect(existsSync(network.directory)).toBe(false);
});
