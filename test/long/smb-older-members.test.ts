// Planned moves of the SMB gateway between this version and 0.3.0, which carries no open files.
import { afterAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DurableClient, statuses } from "#test/lab/support/durable-client.ts";
import { makeHealthy, trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { addUser } from "#test/lab/support/smb-client.ts";

labSuite("the SMB gateway beside members of 0.3.0", () => {
  let lab: Lab;
  let client: DurableClient;

  afterAll(async () => {
    client?.disconnect();
    await lab?.down();
    useVersion("current");
  });

  it("names the writers, moves in both directions, and starts empty", async () => {
    useVersion("ab3db65");
    lab = await Lab.up("smb-older", { nodes: 3 });
    const cluster = new LabCluster(lab);
    await makeHealthy(cluster);
    const vip = (await lab.node("n1")).ip.replace(/\d+$/, "100");
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "photos", "--vip", `${vip}/24`);
    await cluster.settled("n1");
    client = new DurableClient({
      holder: lab.hosts.node("n1").holder,
      server: vip,
      share: "photos",
      user: "alice",
    });
    const gatewayHost = async (): Promise<string> =>
      ((await lab.get("n1", "/1.0/services/smb")) as PlacedReport).nodes[0]?.node ?? "";
    const connect = (): Promise<unknown> =>
      lab.waitFor("the gateway to accept the client", () => client.connect(), minutes(2));
    const first = await gatewayHost();

    async function upgrade(host: string): Promise<void> {
      useVersion("current");
      await lab.kill(host, "daemon");
      await lab.start(host);
      await cluster.formed(trio);
      await cluster.settled(host);
    }

    async function moveWhileWriting(name: string, host: string): Promise<void> {
      await connect();
      const file = await client.open(name);
      expect(await gatewayHost()).toBe(host);
      const plan = await cluster.cli(first, "cluster", "maintenance", "enter", host, "--dry-run");
      expect.soft(plan.stderr).toMatch(new RegExp(`unable to keep these files open.*"${name}"`));
      await cluster.run(first, "restart", "ingress", "--target", host);
      expect(await gatewayHost()).not.toBe(host);
      await connect();
      await expect(client.reclaim(file)).rejects.toMatchObject({ status: statuses.notFound });
    }

    await upgrade(first);
    await cluster.run(first, "restart", "smb");
    await moveWhileWriting("to-older", first);
    const older = await gatewayHost();
    for (const host of trio.filter((one) => one !== first && one !== older)) await upgrade(host);
    await moveWhileWriting("from-older", older);
  });
});
