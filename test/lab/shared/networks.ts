import { expect, it } from "vitest";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import { minutes } from "../support/cluster.ts";
import { trio } from "../support/healthy-trio.ts";
import type { SharedCluster } from "../support/shared-cluster.ts";

export function gate(shared: SharedCluster): void {
  it("moves the traffic between OSDs to a cluster network, and back", async () => {
    const { lab, cluster } = shared;
    const changeAddresses = (verb: "add" | "del") =>
      Promise.all(
        trio.map((node, index) =>
          lab.run(node, ["ip", "address", verb, `192.0.2.${index + 1}/24`, "dev", "eth0"]),
        ),
      );
    const osdsInClusterNetwork = async (): Promise<number> => {
      const { osds } = await cluster.cephJson<{ osds: { cluster_addr: string }[] }>("n1", "osd", "dump");
      return osds.filter(({ cluster_addr }) => cluster_addr.startsWith("192.0.2.")).length;
    };
    await changeAddresses("add");
    await lab.waitFor(
      "all members to publish their new addresses",
      async () =>
        (await lab.mesh("n1")).members.every(({ addresses }) =>
          addresses.some((one) => one.startsWith("192.0.2.")),
        ),
      minutes(1),
    );
    await cluster.run("n1", "cluster", "network", "set", "--cluster", "192.0.2.0/24");
    expect(await osdsInClusterNetwork()).toBe(3);
    await shared.verifyData("n2");

    // A switch that has lost its setting for jumbo frames drops large packets only. Ceph's own traffic is spared here.
    const input = `table ip large {
      chain in { type filter hook input priority 0; ip saddr 192.0.2.1 icmp type echo-request ip length > 1000 drop; }
    }`;
    await lab.run("n2", ["nft", "-f", "-"], { input });
    const { findings } = await shared
      .json<Examination>("n1", "doctor")
      .finally(() => lab.run("n2", ["nft", "delete", "table", "ip", "large"]));
    expect(findings.filter(({ code }) => /PACKETS_LOST|PORT_BLOCKED/.test(code))).toMatchObject([
      { text: expect.stringContaining("from n1 to 192.0.2.2 are dropped") },
    ]);

    await cluster.run("n1", "cluster", "network", "set", "--cluster", "none");
    expect(await osdsInClusterNetwork()).toBe(0);
    await changeAddresses("del");
    await cluster.healthy("n1");
  });
}
