// Machines that were cloned from a template in which microcephd had already started.
import { afterEach, expect, it } from "vitest";
import { claimExamined, claimIdOf, restoreHost, snapshotHost } from "#test/lab/support/cloned-hosts.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const hosts = ["n1", "n2", "n3"];
const dropMulticast =
  "add table inet mute; add chain inet mute in { type filter hook input priority 0; }; add rule inet mute in udp dport 5353 drop; add chain inet mute out { type filter hook output priority 0; }; add rule inet mute out udp dport 5353 drop";

labSuite("clones of a template", () => {
  let lab: Lab;
  const idOf = async (host: string): Promise<string> => (await lab.mesh(host)).self.id;

  /** Leaves three powered-off hosts with the same disk and the same host name. Returns their shared ID. */
  async function cloneTemplate(expectedNodes: number): Promise<string> {
    lab = await Lab.up("template", { nodes: 3, bare: true, expect: expectedNodes });
    await lab.start("n3");
    const id = await idOf("n3");
    await lab.kill("n3", "all");
    const image = await snapshotHost(lab, "n3");
    for (const host of hosts) await restoreHost(lab, host, image, "debian");
    return id;
  }

  afterEach(async () => {
    await lab?.down();
  });

  it("keep the key when they only moved, or when a stranger claims their ID, and replace it when they meet", async () => {
    const shared = await cloneTemplate(9);
    await lab.start("n1");
    await claimIdOf(lab, "n3", "n1", (await lab.node("n1")).ip);
    await claimExamined(lab, "n3", "n1");
    expect(await idOf("n1")).toBe(shared);
    await lab.kill("n3", "all");

    // n2 has no record of n1's address, so only mDNS can bring the two together.
    await lab.start("n2");
    await lab.waitFor(
      "the two nodes to see each other",
      async (note) => {
        const [one, other] = await Promise.all([lab.mesh("n1"), lab.mesh("n2")]);
        note([one.self, other.self]);
        return (
          one.pending.some(({ id }) => id === other.self.id) &&
          other.pending.some(({ id }) => id === one.self.id)
        );
      },
      minutes(1),
    );
  });

  it("form a cluster when they boot together", async () => {
    await cloneTemplate(3);
    await Promise.all(hosts.map((host) => lab.start(host)));
    const cluster = new LabCluster(lab, { n1: "debian", n2: "debian", n3: "debian" });
    const meshes = [...(await cluster.formed(hosts, minutes(2))).values()];
    expect(new Set(meshes.map(({ self }) => self.id)).size).toBe(3);
    expect(meshes.map(({ self }) => self.handle).sort()).toEqual(["debian", "debian-2", "debian-3"]);
  });

  it("join by token, without multicast, a member that still has the template's key", async () => {
    const shared = await cloneTemplate(3);
    const cluster = new LabCluster(lab, { n1: "debian", n2: "second" });
    await lab.run("n2", ["nft", dropMulticast]);
    await Promise.all([lab.start("n1"), lab.start("n2")]);
    await cluster.run("n1", "cluster", "bootstrap");
    const token = (await cluster.run("n1", "cluster", "add", "second")).trim();
    await lab.run("n2", ["microceph", "cluster", "join", token], minutes(1.5));
    await cluster.formed(["n1", "n2"], minutes(1));
    expect(await idOf("n1")).toBe(shared);
    expect(await idOf("n2")).not.toBe(shared);
  });
});
