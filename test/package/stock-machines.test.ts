// The support code of the other tests in this directory must clean up after machines in any state.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, globSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { run } from "#scripts/lab/run.ts";
import { controlGroups, networkName, trialDirectory } from "./support/abandoned-networks.ts";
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

it("removes the machines of a killed test, but not those of a running one", async () => {
  const tree = await stockTree("trixie", []);
  const script = `const { StockNetwork } = await import(process.argv[1]);
    await (await StockNetwork.create()).add(process.argv[2]);
    console.log("booted");`;
  const support = join(import.meta.dirname, "support/stock-machines.ts");
  const owner = spawn(process.execPath, ["--input-type=module", "-e", script, support, tree], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const name = networkName(owner.pid ?? 0);
  const remains = (): string[] =>
    globSync([
      `/run/netns/${name}{,-*}`,
      ...[controlGroups(), trialDirectory].map((path) => `${path}/${name}-*`),
    ]);
  await once(owner.stdout, "data");
  await (await StockNetwork.create()).remove();
  expect(remains()).toHaveLength(4);

  owner.kill("SIGKILL");
  await once(owner, "exit");
  await (await StockNetwork.create()).remove();
  expect(remains()).toEqual([]);
});
