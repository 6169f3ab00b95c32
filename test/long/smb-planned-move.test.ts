// The plan of a move names the writers that can lose their files, although the next gateway inherits their handles.
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DurableClient, sharedLease, statuses } from "#test/lab/support/durable-client.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser } from "#test/lab/support/smb-client.ts";

labSuite("writers in a planned move of the SMB gateway", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let server: string;
  let host: string;

  const plan = async (): Promise<string> =>
    (await cluster.cli("n1", "cluster", "maintenance", "enter", host, "--dry-run")).stderr;

  function connect(share: string): Promise<DurableClient> {
    const client = new DurableClient({ holder: lab.hosts.node("n1").holder, server, share, user: "alice" });
    onTestFinished(() => client.disconnect());
    return lab.waitFor("the gateway to accept the client", () => client.connect(), minutes(1));
  }

  beforeAll(async () => {
    lab = await Lab.up("smb-move", { nodes: 2 });
    cluster = new LabCluster(lab);
    await cluster.bootstrappedWithDisks(["n1", "n2"]);
    server = (await lab.node("n1")).ip.replace(/\d+$/, "100");
    await cluster.run("n1", "enable", "ingress", "--vip", `${server}/24`);
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "Büro Daten");
    await cluster.run("n1", "share", "create", "Mac", "--time-machine");
    await cluster.settled("n1");
    host = ((await lab.get("n1", "/1.0/services/smb")) as PlacedReport).nodes[0]?.node ?? "";
  });
  afterAll(() => lab?.down());

  it("names a writer of Time Machine", async () => {
    const client = await connect("Mac");
    const file = await client.open("Band 1");
    expect.soft(await plan()).toMatch(/unable to keep these files open.*"Band 1"/);
    await client.close(file);
  });

  it("names exactly the locked files that Samba does not keep", async () => {
    const client = await connect("Büro Daten");
    const kept = await client.open("Crème.odt");
    const shared = await client.open("Kunden Liste.accdb", 0, undefined, sharedLease);
    for (const file of [kept, shared]) await client.lock(file);
    expect.soft(await plan()).toMatch(/are writing them: "Kunden Liste\.accdb"$/m);
    await cluster.run("n1", "restart", "smb", "--target", host);
    await lab.waitFor("the gateway to accept the client", () => client.connect(), minutes(1));
    await client.reclaim(kept);
    await expect(client.reclaim(shared)).rejects.toMatchObject({ status: statuses.notFound });
  });
});
