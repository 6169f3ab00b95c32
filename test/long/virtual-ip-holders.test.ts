import { expect, it, onTestFinished } from "vitest";
import { placedReport } from "#api/contract/services.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { updateAllAtOnce, useVersion } from "#test/lab/support/released.ts";

labSuite("a virtual IP for which the release 6fb8956 chose two holders", () => {
  it("gets a third holder after the update, and does not move", async () => {
    useVersion("6fb8956");
    onTestFinished(() => void useVersion("current"));
    const lab = await Lab.up("vip-holders", { nodes: 3 });
    onTestFinished(() => lab.down());
    const cluster = new LabCluster(lab);
    await cluster.formedWithDisks(trio);
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    const states = async (): Promise<string[]> =>
      placedReport.parse(await lab.get("n1", "/1.0/services/ingress")).nodes.map(({ state }) => state);
    const assigned = (): Promise<boolean[]> =>
      Promise.all(
        trio.map(async (node) => (await lab.run(node, ["ip", "-o", "address", "show", "to", vip])) !== ""),
      );
    const patience = { timeout: 240_000, interval: 1000 };
    await cluster.run("n1", "enable", "ingress", "--vip", `${vip}/24`);
    expect(await states()).toHaveLength(2);
    await expect.poll(async () => (await assigned()).filter(Boolean), patience).toHaveLength(1);
    const before = await assigned();

    await updateAllAtOnce(lab, trio);
    await expect.poll(states, patience).toEqual(["placed", "placed", "placed"]);
    expect(await assigned()).toEqual(before);
  });
});
