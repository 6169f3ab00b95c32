// Hosts whose firewalls admit only what the manual's table of ports lists.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { conditionTexts } from "#test/lab/support/extra-networks.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { type PortRow, portTable } from "#test/lab/support/port-table.ts";

const two = ["n1", "n2"];
const vrrp = "112";

labSuite("hosts with firewalls", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let vip = "";

  const soon = <T>(check: () => Promise<T>) => expect.poll(check, { timeout: 60_000, interval: 1_000 });
  const conflicts = (): Promise<string[]> => conditionTexts(lab, "n1", "VIRTUAL_IP_CONFLICT");
  const holders = async (): Promise<number> => {
    const shown = await Promise.all(
      two.map((node) => lab.run(node, ["ip", "-o", "address", "show", "to", vip])),
    );
    return shown.filter((text) => text !== "").length;
  };
  async function allowOnly(rows: readonly PortRow[]): Promise<void> {
    const rules = rows.map(({ protocol, ports }) =>
      ports.length === 0
        ? `meta l4proto ${protocol} accept`
        : `${protocol} dport { ${ports.join(", ")} } accept`,
    );
    const input = `flush ruleset
      table inet firewall {
        chain input {
          type filter hook input priority 0; policy drop
          iif lo accept; meta l4proto { icmp, ipv6-icmp } accept
          meta l4proto tcp tcp flags & (syn | ack) != syn accept
          ${rules.join("\n")}
        }
      }\n`;
    for (const node of two) await lab.run(node, ["nft", "-f", "-"], { input });
  }

  beforeAll(async () => {
    lab = await Lab.up("firewall", { nodes: 2, bare: true, expect: 2 });
    cluster = new LabCluster(lab);
    vip = (await lab.node("n1")).ip.replace(/\d+$/, "200");
    await allowOnly(portTable());
    await Promise.all(two.map((node) => lab.start(node)));
    await cluster.formed(two);
    await cluster.run("n1", "waitready", "--timeout", "120");
    await cluster.run("n1", "disk", "add", "loop,2G,2");
    await cluster.run("n2", "disk", "add", "loop,2G,1");
    await cluster.run("n1", "enable", "rgw", "--target", "n1");
    await cluster.run("n1", "enable", "ingress", "--vip", vip, "--count", "2");
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("serve S3 at a virtual IP that one of them holds", async () => {
    for (const node of two) {
      const curl = ["curl", "-sS", "-m", "5", "--noproxy", "*", `http://${vip}/`];
      await soon(async () => (await lab.exec(node, curl, minutes(1))).stdout).toContain("ListAllMyBuckets");
    }
    expect([await holders(), await conflicts()]).toEqual([1, []]);
  });

  it("report that both hold the virtual IP while VRRP is blocked", async () => {
    await allowOnly(portTable().filter(({ protocol }) => protocol !== vrrp));
    await soon(holders).toBe(2);
    await soon(conflicts).toEqual([expect.stringContaining(`n1 and n2 hold the virtual IP ${vip}`)]);
    await allowOnly(portTable());
    await soon(holders).toBe(1);
    await soon(conflicts).toEqual([]);
  });
});
