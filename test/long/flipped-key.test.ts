// The release 9f8c854 blocks the journal after a bit of its key has flipped. The upgrade repairs it.
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { conditionCleared, conditionText } from "#test/lab/support/cloned-hosts.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { updateAllAtOnce, useVersion } from "#test/lab/support/released.ts";
import { flipBit, through } from "#test/support/flip-bit.ts";

labSuite("a flipped bit in a voter's etcd", () => {
  const three = ["n1", "n2", "n3"];
  let lab: Lab;
  let cluster: LabCluster;
  const etcdDir = (host: string): string => join(lab.hosts.node(host).files.state, "etcd");
  const stored = (host: string, secret: string): Promise<string> =>
    lab.run(host, [
      ...["sh", "-c"],
      `cd /var/lib/microceph/etcd && ETCDCTL_API=3 etcdctl --endpoints unix://client:1 get --print-value-only /microceph/secret/${secret}`,
    ]);

  function flip(host: string, value: string, field: string): void {
    expect(flipBit(etcdDir(host), through(value, `"${field}":"`))).toBeGreaterThan(0);
  }

  const seatings = async (asked: string, host: string): Promise<number> =>
    (await cluster.journal(asked)).filter(
      ({ kind, state, reason }) => kind === "quorum.voter" && state === "done" && reason.startsWith(host),
    ).length;

  beforeAll(async () => {
    useVersion("9f8c854");
    lab = await Lab.up("flipped", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.formed(["n1"]);
    await cluster.settled("n1");
  });
  afterAll(async () => {
    useVersion("current");
    await lab?.down();
  });

  it("blocks the release 9f8c854, and is repaired by the upgrade", async () => {
    const [clusterKey, cephKeys] = await Promise.all([stored("n1", "cluster-key"), stored("n1", "ceph")]);
    await lab.kill("n1", "daemon");
    flip("n1", clusterKey, "privateKey");
    flip("n1", cephKeys, "monKey");
    await lab.start("n1");
    await Promise.all([lab.add("n2"), lab.add("n3")]);
    const isBlocked = (): boolean => lab.logs(400).includes("has an invalid signature");
    await lab.waitFor("a badly signed record", async () => isBlocked(), minutes(2));

    await updateAllAtOnce(lab, three);
    await cluster.seated("n1", 3);
    const repaired = JSON.parse(await stored("n2", "ceph"));
    expect(repaired).toEqual({ ...JSON.parse(cephKeys), checksum: expect.any(String) });
  });

  it("is reported while a voter is off, and heals when all voters are online", async () => {
    await cluster.settled("n1");
    const intact = await stored("n2", "cluster-key");
    const before = await seatings("n2", "n1");
    await lab.kill("n3", "daemon");
    await lab.kill("n1", "daemon");
    flip("n1", intact, "privateKey");
    flip("n1", intact, "publicKey");
    await lab.start("n1");
    expect(await conditionText(lab, "n2", "VOTER_DAMAGED")).toContain("the etcd of n1 has damaged data");
    await lab.start("n3");
    await lab.waitFor("n1 to vote again", async () => (await seatings("n2", "n1")) > before, minutes(3));
    await conditionCleared(lab, "n2", "VOTER_DAMAGED");
    await cluster.seated("n2", 3);
    expect(await stored("n1", "cluster-key")).toBe(intact);
  });
});
