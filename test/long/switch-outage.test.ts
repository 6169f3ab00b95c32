// Hosts with a storage network and a management network, whose storage switch fails.
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { addCard, conditionTexts } from "#test/lab/support/extra-networks.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { settledAt } from "#test/lab/support/moved-hosts.ts";

const three = ["n1", "n2", "n3"];
const text = "what must not be lost";
const managementNetwork = "192.168.88.0/24";
const management = new Map(three.map((node, index) => [node, `192.168.88.${index + 1}`]));
const outageMs = 90_000;

labSuite("a storage network beside a management network", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const storage = new Map<string, string>();
  let storageNetwork = "";

  const type = (node: string, lines: string): Promise<string> => lab.run(node, ["sh", "-ec", lines]);
  const moves = async (): Promise<string[]> =>
    (await cluster.journal("n1")).flatMap(({ kind, state }) => (kind === "ceph.renumber" ? state : []));
  const expectCephAt = async (addresses: ReadonlyMap<string, string>): Promise<void> => {
    await settledAt({ lab, cluster }, addresses, "n1");
    expect(await cluster.object("n2", "data", "kept")).toBe(text);
  };
  const setPublic = (network: string, ...more: string[]) =>
    cluster.cli("n2", "cluster", "network", "set", "--public", network, ...more);

  beforeAll(async () => {
    lab = await Lab.up("switch", { nodes: 3, bare: true });
    cluster = new LabCluster(lab);
    for (const node of three) {
      storage.set(node, (await lab.node(node)).ip);
      await addCard(lab, node, "mgmt0", "mgmt");
      await type(node, `ip address add ${management.get(node)}/24 dev mgmt0; ip route add default dev mgmt0`);
    }
    storageNetwork = `${storage.get("n1")?.replace(/\d+$/, "0")}/24`;
    await lab.start("n1");
    await cluster.run("n1", "cluster", "bootstrap", "--public-network", storageNetwork);
    await Promise.all(["n2", "n3"].map((node) => lab.start(node)));
    await cluster.holding(three, text);
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("stays in the storage network while its switch is off for 90 seconds", async () => {
    for (const node of three) await lab.cut(node);
    const end = performance.now() + outageMs;
    // n1 keeps its static address. The others lose theirs, as they do with NetworkManager and systemd-networkd.
    for (const node of ["n2", "n3"]) await type(node, "ip address flush dev eth0 scope global");
    await lab.kill("n3", "daemon");
    await lab.start("n3");
    await lab.waitFor(
      "the end of the outage, or a move",
      async () => performance.now() > end || (await moves()).length > 0,
      { ...minutes(2), everyMs: 2_000 },
    );
    expect(await moves()).toEqual([]);
    expect((await conditionTexts(lab, "n1", "NETWORK_LINK_DOWN")).sort()).toEqual(
      three.map((node) => expect.stringContaining(`eth0 of ${node} has no carrier`)),
    );

    await lab.heal();
    for (const node of ["n2", "n3"]) await type(node, `ip address add ${storage.get(node)}/24 dev eth0`);
    await expectCephAt(storage);
    expect(await moves()).toEqual([]);
  });

  it("waits for the operator when the storage network is gone, although new bridges and a VPN appear", async () => {
    for (const [index, node] of three.entries()) {
      await type(
        node,
        `ip address flush dev eth0 scope global; ip link set eth0 down
        ip link add docker0 up type bridge; ip link add box0 up master docker0 type veth peer name box1
        ip link set box1 up; ip address add 172.17.0.${index + 1}/16 dev docker0
        ip address add 100.64.0.${index + 1}/32 dev box1`,
      );
    }
    await lab.waitFor(
      "the leader to explain why it waits",
      async (note) => {
        const explanation = await cluster.run("n1", "explain", "mon");
        note(explanation);
        return explanation.includes("--move") || (await moves()).length > 0;
      },
      { ...minutes(2), everyMs: 3_000 },
    );
    expect(await moves()).toEqual([]);
    expect(await conditionTexts(lab, "n1", "NETWORK_LINK_DOWN")).toEqual([]);
    expect(await conditionTexts(lab, "n1", "OUTSIDE_PUBLIC_NETWORK")).toHaveLength(3);
    expect((await setPublic(managementNetwork)).stderr).toContain("add --move");
    expect(await setPublic(managementNetwork, "--move")).toMatchObject({ exitCode: 0 });
    await expectCephAt(management);
  });

  it("moves back on request while the monitors have a quorum", async () => {
    for (const node of three) {
      await type(node, `ip link set eth0 up; ip address add ${storage.get(node)}/24 dev eth0`);
    }
    await lab.waitFor(
      "all members to publish their storage addresses",
      async () =>
        (await lab.mesh("n2")).members.every((one) => one.addresses.includes(storage.get(one.name) ?? "")),
      minutes(1),
    );
    expect((await setPublic(storageNetwork)).stderr).toContain("add --move");
    expect(await setPublic(storageNetwork, "--move")).toMatchObject({ exitCode: 0 });
    await expectCephAt(storage);
    expect(await moves()).toEqual(["done", "done"]);
    expect(await cluster.run("n3", "cluster", "network", "show")).toContain(
      `Public network: ${storageNetwork}`,
    );
  });
});
