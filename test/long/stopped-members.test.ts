// Members that shut down cleanly and never return, like a machine that was sold. They announce their shutdown, so the
// others see them as `left` and never as `failed`. Real Ceph.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("members that were shut down for good", () => {
  const hosts = ["n1", "n2", "n3"];
  let lab: Lab;
  let cluster: LabCluster;

  async function shutDown(host: string): Promise<void> {
    const daemon = lab.processes(host).find(({ args }) => args.some((arg) => arg.endsWith("microcephd.cjs")));
    if (daemon === undefined) throw new Error(`microcephd is not running on ${host}`);
    process.kill(daemon.pid, "SIGTERM");
    await lab.waitFor(
      `${host} to have announced its shutdown`,
      async () => (await lab.mesh("n1")).members.find(({ name }) => name === host)?.presence === "left",
      minutes(1),
    );
    await lab.kill(host, "all");
  }

  beforeAll(async () => {
    lab = await Lab.up("stopped", { nodes: 3 });
    cluster = new LabCluster(lab);
    await cluster.formed(hosts);
    await cluster.seated("n1", 3);
    await cluster.settled("n1");
  });
  afterAll(() => lab?.down());

  it("can be declared lost if they were the majority", async () => {
    await shutDown("n2");
    await shutDown("n3");
    await expect
      .poll(async () => (await cluster.cli("n1", "cluster", "recover")).stderr, {
        timeout: 60_000,
        interval: 1_000,
      })
      .toContain("microceph cluster recover --lost n2 --lost n3");
    await cluster.run("n1", "cluster", "recover", "--lost", "n2", "--lost", "n3");
  });

  it("can be removed as dead", async () => {
    await cluster.run("n1", "cluster", "remove", "n2", "--dead");
    await cluster.run("n1", "cluster", "remove", "n3", "--dead", "--revoke");
    await cluster.formed(["n1"]);
    await cluster.seated("n1", 1);
  });

  it("say that they were removed when they start again", async () => {
    await lab.start("n2");
    await cluster.removed("n2");
    for (const command of [["status"], ["pool", "list"]]) {
      // The node learns of its removal a moment before it has stopped acting as a member.
      await expect
        .poll(async () => (await cluster.cli("n2", ...command)).stderr, { timeout: 60_000, interval: 1_000 })
        .toContain("This node was removed from its cluster");
    }
  });
});
