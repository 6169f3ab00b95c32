// A client that uses the cluster's name while the fixed virtual IP is unusable. The tests run in order.

import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { LabIncidents, textOf } from "#test/lab/support/incidents.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { askForAddress } from "#test/lab/support/lan-client.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

const client = "n4";
/** A host without microcephd, which plays a phone. */
const phone = "n5";

rootSuite("a virtual IP that clients cannot use", "mounts", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let incidents: LabIncidents;

  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const shell = (node: string, script: string): Promise<string> =>
    lab.run(node, ["sh", "-ec", script], minutes(1));
  const soon = <T>(read: () => Promise<T>) => expect.poll(read, { timeout: 120_000, interval: 1_000 });
  const service = async (type: string) => (await lab.get("n1", `/1.0/services/${type}`)) as PlacedReport;
  const virtualIp = async (): Promise<string> => (await service("ingress")).wanted?.vip?.split("/")[0] ?? "";
  const gatewayHost = async (): Promise<string> => (await service("smb")).nodes[0]?.node ?? "";
  const codes = async (): Promise<string[]> => (await incidents.list("n1")).map(({ code }) => code);

  async function resolved(): Promise<string | undefined> {
    return ((await askForAddress(lab, client, "microceph.local")) as { address: string }[])[0]?.address;
  }

  /** Waits until the name points to this address, and all three protocols answer there at their usual ports. */
  async function servedAt(address: string): Promise<void> {
    await soon(resolved).toBe(address);
    await soon(() => new SmbClient(lab, client, address).read("alice", "work", "note")).toBe("kept");
    await soon(() => shell(client, `timeout 20 nfs-cat 'nfs://${address}/work/note?version=4'`)).toBe("kept");
    await soon(() => shell(client, `curl -sS -m 5 --noproxy '*' http://${address}/`)).toContain(
      "ListAllMyBuckets",
    );
  }

  /** The gateway can still move just after a fault. */
  async function servedAtGateway(): Promise<void> {
    const address = async (): Promise<string> => (await lab.node(await gatewayHost())).ip;
    await soon(async () => (await resolved()) === (await address())).toBe(true);
    await servedAt(await address());
  }

  /** Checks the name, the gateways and the views while the incident with this code lasts. */
  async function bypassed(code: string): Promise<Incident> {
    await incidents.listed("n1", code, minutes(3));
    await servedAtGateway();
    await soon(async () => (await incidents.listed("n1", code)).summary).toContain(
      "the shares answer only under the cluster's name",
    );
    await soon(() => run("share list")).toContain("served");
    const incident = await incidents.listed("n1", code);
    process.stdout.write(`${textOf(incident)}\n${await run("explain ingress")}\n`);
    return incident;
  }

  async function cured(): Promise<void> {
    await servedAt(await virtualIp());
    await soon(async () => (await codes()).filter((code) => /VIRTUAL|UNREACH|SERVICE/.test(code))).toEqual(
      [],
    );
  }

  beforeAll(async () => {
    lab = await Lab.up("vip-faults", { nodes: 3 });
    cluster = new LabCluster(lab);
    incidents = new LabIncidents(cluster);
    for (const host of [client, phone]) await lab.add(host, { bare: true });
    await cluster.formedWithDisks(trio);
    await cluster.settled("n1");
    const vip = (await lab.node("n1")).ip.replace(/\d+$/, "200");
    await addUser(lab, "n1", "alice");
    await run(`share create work --smb --nfs --nfs-client 10.0.0.0/8 --vip ${vip}`);
    await run("enable nfs --cluster-id shares --v4-min-version 0");
    // Only haproxy offers S3 at port 80.
    await run("enable rgw --port 8080");
    await new SmbClient(lab, client, vip).write("alice", "work", "note", "kept");
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === "fail")
      process.stderr.write((await incidents.list("n1")).map(textOf).join("\n"));
  });
  afterAll(() => lab?.down());

  it("reports a firewall that blocks SMB, although the gateway answers on its own host", async () => {
    await cured();
    const host = await gatewayHost();
    const chain = "chain input { type filter hook input priority 0; iif != lo tcp dport 445 drop; }";
    await shell(host, `nft 'table inet blocked { ${chain}; }'`);
    const incident = await incidents.listed("n1", "GATEWAY_UNREACHABLE", minutes(2));
    expect(incident.action.text).toContain(`TCP port 445 in the firewall of ${host}`);
    expect(incident.summary).toContain("some shares are unavailable");
    expect(await run("share list")).toContain("cannot reach the SMB gateway");
    await shell(host, "nft delete table inet blocked");
    await cured();
  });

  it("names the device that has the virtual IP, until that device has another address", async () => {
    const address = `${await virtualIp()}/24 dev eth0`;
    await shell(phone, `ip address add ${address}`);
    const [, hardware = "?"] = /ether (\S+)/.exec(await shell(phone, "ip link show eth0")) ?? [];
    expect(textOf(await bypassed("VIRTUAL_IP_TAKEN"))).toContain(hardware);
    expect(await codes()).not.toContain("SERVICE_DOWN");
    await shell(phone, `ip address delete ${address}`);
    await cured();
  });

  it("points the name to the gateways while no host holds the virtual IP", async () => {
    const vip = await virtualIp();
    await Promise.all(trio.map((node) => lab.pause(node, "keepalived")));
    for (const node of trio) await lab.exec(node, ["ip", "address", "delete", `${vip}/32`, "dev", "eth0"]);
    await soon(resolved).not.toBe(vip);
    await servedAtGateway();
    process.stdout.write((await incidents.list("n1")).map(textOf).join("\n"));
    for (const { summary } of await incidents.list("n1")) expect(summary ?? "").not.toContain("shares work");
    for (const node of trio) await lab.resume(node, "keepalived");
    await cured();
  });

  it("serves by name after a new router has brought another subnet, and one command ends the incident", async () => {
    for (const [index, node] of [...trio, client].entries())
      await lab.renumber(node, `10.88.0.${index + 11}`);
    await incidents.listed("n1", "VIRTUAL_IP_OUTSIDE_NETWORK", minutes(4));
    const incident = await bypassed("VIRTUAL_IP_OUTSIDE_NETWORK");
    expect(await codes()).not.toContain("SERVICE_DOWN");
    expect(await run("explain ingress")).not.toContain("no other eligible member is online");
    expect((await cluster.cli("n2", "doctor")).stdout).toContain("is outside the cluster's network");
    await incidents.follow("n1", incident);
    expect(await virtualIp()).toMatch(/^10\.88\.0\./);
    await cured();
  });
});
