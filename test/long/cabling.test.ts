// Hosts that are not cabled to one switch with one card each.
import { afterEach, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { addCard, conditionTexts } from "#test/lab/support/extra-networks.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("cabling", () => {
  let lab: Lab;
  const type = (node: string, lines: string): Promise<string> =>
    lab.run(node, ["sh", "-ec", lines], minutes(2));
  /** All addresses at which the monitors and OSDs listen, including those for replication and heartbeats. */
  const cephAddresses = async (): Promise<string[]> => {
    const dumps = await type("n1", "ceph mon dump --format json; ceph osd dump --format json");
    return [
      ...new Set([...dumps.matchAll(/"addr":"([\d.]+):\d+"/g)].map(([, address = ""]) => address)),
    ].sort();
  };

  afterEach(async () => {
    await lab?.down();
  });

  it("three hosts in a ring run Ceph on the addresses of their loopback interfaces", async () => {
    lab = await Lab.up("ring", { nodes: 3, bare: true });
    const cluster = new LabCluster(lab);
    const hosts = [1, 2, 3];
    for (const own of hosts) {
      await type(`n${own}`, `ip link set eth0 down; ip address add 10.15.15.${own}/32 dev lo`);
      for (const other of hosts.filter((host) => host !== own)) {
        await addCard(lab, `n${own}`, `to${other}`, `cable${own + other}`);
        // The cards have only IPv6 link-local addresses.
        await type(`n${own}`, `ip route add 10.15.15.${other}/32 dev to${other} src 10.15.15.${own}`);
      }
    }
    await lab.start("n1");
    await type("n1", "microceph cluster bootstrap --microceph-ip 10.15.15.1 --public-network 10.15.15.0/24");
    await Promise.all(["n2", "n3"].map((node) => lab.start(node)));
    await cluster.holding(["n1", "n2", "n3"], "around the ring");
    expect(await cluster.object("n3", "data", "kept")).toBe("around the ring");
    expect(await cephAddresses()).toEqual(hosts.map((host) => `10.15.15.${host}`));
  });

  it("of two cards in one subnet Ceph uses the one with the lower route metric, and reports Wi-Fi", async () => {
    lab = await Lab.up("wifi", { nodes: 1, bare: true });
    await addCard(lab, "n1", "eth1", "br0");
    // The kernel lists eth0 first. Only its device type in sysfs makes it a Wi-Fi card.
    await type(
      "n1",
      `ip address flush dev eth0 scope global
      ip address add 192.168.7.20/24 dev eth0 metric 600; ip address add 192.168.7.10/24 dev eth1 metric 100
      echo DEVTYPE=wlan >/run/uevent; mount --bind /run/uevent /sys/class/net/eth0/uevent`,
    );
    await lab.start("n1");
    await type("n1", "microceph cluster bootstrap; microceph disk add loop,1G,1");
    expect(await cephAddresses()).toEqual(["192.168.7.10"]);
    expect(await conditionTexts(lab, "n1", "CEPH_ON_WIFI")).toEqual([]);

    await type("n1", "ip address flush dev eth1 scope global; ip link set eth1 down");
    await expect
      .poll(() => conditionTexts(lab, "n1", "CEPH_ON_WIFI"), { timeout: 30_000, interval: 1_000 })
      .toEqual([expect.stringContaining("Ceph on n1 uses Wi-Fi (eth0, 192.168.7.20)")]);
  });
});
