// The virtual IP from a real DHCP server, which is restarted, switched off and replaced.

import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { placedReport } from "#api/contract/services.ts";
import { switchNamespace } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { healthyTrio, trio } from "#test/lab/support/healthy-trio.ts";
import { LabIncidents, textOf } from "#test/lab/support/incidents.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { DhcpRouter } from "#test/support/dhcp-router.ts";

labSuite("a virtual IP that the cluster leases", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let router: DhcpRouter;
  let subnet: string;
  let mac: string;
  const patience = { timeout: 240_000, interval: 1000 };

  const desired = async (node = "n1") =>
    placedReport.parse(await lab.get(node, "/1.0/services/ingress")).wanted;
  const vipOn = async (node = "n1"): Promise<string> => (await desired(node))?.vip?.split("/")[0] ?? "";
  const messages = (): string[] =>
    router.log.flatMap((line) => (line.includes(mac) && /^DHCP(\w+)/.exec(line)?.[1]) || []);
  const incident = async (code: string): Promise<string | undefined> =>
    (await new LabIncidents(cluster).list("n1"))
      .filter(({ symptoms }) => symptoms.includes(code))
      .map(textOf)[0];

  async function holderOf(vip: string): Promise<string> {
    for (const node of trio)
      if ((await lab.run(node, ["ip", "-o", "address", "show", "to", vip])) !== "") return node;
    throw new Error(`nobody holds ${vip}`);
  }

  async function untilReadable(vip: string): Promise<void> {
    const read = [
      "timeout",
      "10",
      ...new SmbClient(lab, "n4", vip).command("alice", "work"),
      "--stderr",
      "-c",
      "get note -",
    ];
    expect(await lab.waitFor(`the share at ${vip}`, () => lab.run("n4", read), minutes(4))).toBe("kept");
  }

  async function restartRouter(options?: string[]): Promise<void> {
    await router.stop();
    router.log.length = 0;
    await router.start({ subnet, ...(options && { options }) });
  }

  async function untilReplaced(former: string): Promise<string> {
    await expect.poll(() => vipOn(), patience).not.toBe(former);
    const vip = await vipOn();
    await untilReadable(vip);
    expect(router.leases().filter((one) => one.mac === mac)).toMatchObject([{ address: vip }]);
    return vip;
  }

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("leased"));
    await lab.add("n4", { bare: true });
    subnet = (await lab.node("n1")).ip.replace(/\.\d+$/, "");
    router = await DhcpRouter.connect(switchNamespace(Number(subnet.split(".")[2])));
    await addUser(lab, "n2", "alice");
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    process.stderr.write(
      `${router.log.slice(-30).join("\n")}\n${(await cluster.cli("n1", "status")).stdout}`,
    );
    process.stderr.write(await cluster.run("n1", "history").catch(String));
  });
  afterAll(async () => {
    await router?.remove();
    await lab?.down();
  });

  it("is refused without a server, and nothing is stored", async () => {
    expect((await cluster.cli("n1", "enable", "ingress", "--vip", "dhcp")).stderr).toContain("NO_DHCP_LEASE");
    expect(await desired()).toBeNull();
  });

  it("comes with the first share, and changes nothing else on the hosts", async () => {
    await router.start({ subnet });
    const network = (): Promise<string[]> =>
      Promise.all(
        trio.map((node) =>
          lab.run(node, ["sh", "-c", "ip -br link; ip -4 route; hostname; cat /etc/resolv.conf"]),
        ),
      );
    const before = await network();
    const { exitCode, stderr } = await cluster.cli("n3", "share", "create", "work");
    mac = (await desired())?.lease_mac ?? "none";
    expect([exitCode, stderr]).toEqual([0, expect.stringContaining(mac)]);
    const vip = await vipOn();
    await new SmbClient(lab, "n4", vip).write("alice", "work", "note", "kept");
    expect(router.leases()).toEqual([{ mac, address: vip, name: "microceph" }]);
    expect(await network()).toEqual(before);
  });

  it("is confirmed by the next holder at a router that has lost its leases", async () => {
    const vip = await vipOn();
    const holder = await holderOf(vip);
    await router.stop();
    router.forgetLeases();
    await restartRouter();
    await lab.kill(holder, "all");
    await untilReadable(vip);
    await expect.poll(messages, patience).toContain("ACK");
    expect(messages()).not.toContain("DISCOVER");
    expect(router.leases()).toEqual([{ mac, address: vip, name: "microceph" }]);
    await lab.start(holder);
    await cluster.formed(trio);
  });

  it("is renewed while microcephd is stopped", async () => {
    const holder = await holderOf(await vipOn());
    await lab.kill(holder, "daemon");
    router.log.length = 0;
    await expect.poll(messages, patience).toEqual(["REQUEST", "ACK"]);
    await lab.start(holder);
    await cluster.formed(trio);
  });

  it("stays while the router is off for longer than a lease, which is an incident", async () => {
    const vip = await vipOn();
    await router.stop();
    await expect.poll(() => incident("VIRTUAL_IP_LEASE_ENDED"), patience).toContain(vip);
    await untilReadable(vip);
    await restartRouter();
    await expect.poll(() => incident("VIRTUAL_IP_LEASE_ENDED"), patience).toBeUndefined();
    expect([await vipOn(), router.leases()[0]?.address]).toEqual([vip, vip]);
  });

  it("is replaced if another device uses it, and the alert names the client", async () => {
    const former = await vipOn();
    const client = (await lab.node("n4")).ip;
    const connect = `setsid bash -c 'exec 3<>/dev/tcp/${former}/445; exec sleep 600' >/dev/null 2>&1 </dev/null &`;
    await lab.run("n4", ["sh", "-c", connect]);
    await run("ip", ["-n", router.namespace, "address", "add", `${former}/32`, "dev", "lan0"]);
    const vip = await untilReplaced(former);
    expect(messages()).toContain("DECLINE");
    expect((await cluster.journal("n1")).filter(({ kind }) => kind === "ingress.address")).toHaveLength(1);
    await expect.poll(() => incident("VIRTUAL_IP_CHANGED"), patience).toContain(`from ${former} to ${vip}`);
    expect(await incident("VIRTUAL_IP_CHANGED")).toContain(client);
  });

  it("is replaced if the router refuses it", async () => {
    const former = await vipOn();
    await restartRouter(["--dhcp-authoritative", `--dhcp-host=${mac},${subnet}.222`]);
    expect(await untilReplaced(former)).toBe(`${subnet}.222`);
  });

  it("follows a new router with another network", async () => {
    const former = await vipOn();
    subnet = subnet.replace("10.77", "10.78");
    await router.stop();
    router.forgetLeases();
    await restartRouter();
    for (const [index, node] of [...trio, "n4"].entries())
      await lab.renumber(node, `${subnet}.${11 + index}`);
    expect(await untilReplaced(former)).toContain(`${subnet}.`);
  });

  it("stays leased when other settings change, and is fixed once the owner names it", async () => {
    const vip = await vipOn();
    const keepers = (): unknown[] =>
      trio.flatMap((node) => lab.processes(node).filter(({ args }) => args.includes("host.dhcp:keep")));
    await cluster.run("n1", "enable", "ingress", "--port", "8081");
    expect([(await desired())?.lease_mac, keepers().length > 0]).toEqual([mac, true]);
    await cluster.run("n1", "enable", "ingress", "--vip", vip);
    expect([(await desired())?.lease_mac, keepers()]).toEqual([undefined, []]);
    await cluster.run("n1", "enable", "ingress", "--vip", "dhcp");
    expect(await desired()).toMatchObject({ vip: `${vip}/24`, lease_mac: mac });
  });
});
