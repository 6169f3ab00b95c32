// Which first gateway of a cluster on one machine leases a virtual IP.

import { afterAll, beforeAll, expect, it } from "vitest";
import { placedReport } from "#api/contract/services.ts";
import { switchNamespace } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { DhcpRouter } from "#test/support/dhcp-router.ts";

labSuite("the first gateway of a cluster, beside a DHCP server", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let router: DhcpRouter;
  let subnet: string;

  const virtualIp = async (): Promise<string | undefined> =>
    placedReport.parse(await lab.get("n1", "/1.0/services/ingress")).wanted?.vip?.split("/")[0];
  const answersAt = (address: string | undefined): Promise<string> =>
    lab.waitFor(
      "S3 to answer",
      () => lab.run("n2", ["curl", "-fsS", "-m", "5", `http://${address}/`]),
      minutes(4),
    );
  const messages = (): string[] => router.log.flatMap((line) => /^DHCP([A-Z]+)/.exec(line)?.[1] ?? []);

  beforeAll(async () => {
    lab = await Lab.up("first-lease", { nodes: 1 });
    cluster = new LabCluster(lab);
    await lab.add("n2", { bare: true });
    subnet = (await lab.node("n1")).ip.replace(/\.\d+$/, "");
    router = await DhcpRouter.connect(switchNamespace(Number(subnet.split(".")[2])));
    await router.start({ subnet });
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
  });
  afterAll(async () => {
    await router?.remove();
    await lab?.down();
  });

  it("sends no DHCP message for `enable rgw`, or for a bucket at that gateway", async () => {
    await cluster.run("n1", "enable", "rgw");
    await cluster.run("n1", "s3", "user", "add", "alice");
    await cluster.run("n1", "s3", "bucket", "create", "early", "--owner", "alice");
    expect([await virtualIp(), messages()]).toEqual([undefined, []]);
    await cluster.run("n1", "disable", "rgw", "--all");
  });

  it("leases an address for a bucket that starts the gateway", async () => {
    await cluster.run("n1", "s3", "bucket", "create", "photos", "--owner", "bob");
    const vip = await virtualIp();
    expect(router.leases()).toMatchObject([{ address: vip }]);
    expect(await answersAt(vip)).toContain("ListAllMyBucketsResult");
  });

  it("serves at that address after a power cut of everything, and then confirms it", async () => {
    const vip = await virtualIp();
    await lab.kill("n1", "all");
    await router.stop();
    router.forgetLeases();
    router.log.length = 0;
    await lab.start("n1");
    await answersAt(vip);
    await router.start({ subnet });
    await expect.poll(messages, { timeout: 60_000 }).toContain("ACK");
    expect(messages()).not.toContain("DISCOVER");
    expect(router.leases()).toMatchObject([{ address: vip }]);
  });

  it("leases no address again after the owner has disabled the ingress", async () => {
    await cluster.run("n1", "disable", "rgw", "--all");
    await cluster.run("n1", "disable", "ingress", "--all");
    router.log.length = 0;
    await cluster.run("n1", "s3", "bucket", "create", "later", "--owner", "bob");
    expect([await virtualIp(), messages()]).toEqual([undefined, []]);
  });

  it("replaces a fixed address by a leased one on the page, and shows the hardware address", async () => {
    await using web = await WebPage.open(lab, "n1");
    await cluster.run("n1", "enable", "ingress", "--vip", `${subnet}.50`);
    await web.go("Nodes");
    await web.button("Get it from the router").click();
    await web.submit();
    const [{ address = "none", mac = "none" } = {}] = router.leases();
    expect(await virtualIp()).toBe(address);
    await web.sees(mac, web.card("One address for all nodes"));
    await answersAt(address);
  });
});
