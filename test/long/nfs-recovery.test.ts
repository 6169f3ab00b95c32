// NFS gateways on Ceph's blocklist, and without their pool.
import { afterAll, beforeAll, it } from "vitest";
import { type LabCluster, minutes } from "../lab/support/cluster.ts";
import { healthyTrio } from "../lab/support/healthy-trio.ts";
import type { Lab } from "../lab/support/lab.ts";
import { labSuite } from "../lab/support/lab-suite.ts";
import { pidOf } from "../lab/support/supervised.ts";

labSuite("two NFS gateways", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const addresses = new Map<string, string>();

  const sh = (node: string, line: string): Promise<string> =>
    lab.run(node, ["timeout", "20", "sh", "-ec", line], minutes(1));
  const url = (node: string, path: string): string =>
    `'nfs://${addresses.get(node)}/shared/${path}?version=4'`;
  const gatewayPid = (node: string): Promise<number> => pidOf(lab, node, `nfs.${node}`);
  let written = 0;
  const untilWritable = (node: string): Promise<unknown> =>
    lab.waitFor(
      `the gateway of ${node} to take a file`,
      () => sh("n3", `nfs-cp /etc/hostname ${url(node, `probe-${written++}`)}`),
      { ...minutes(3), everyMs: 2000 },
    );

  beforeAll(async () => {
    ({ lab, cluster } = await healthyTrio("nfs"));
    await cluster.run("n1", "fs", "create", "home");
    await cluster.run("n1", "nfs", "export", "create", "/shared", "--fs", "home");
    const targets = ["--target", "n1", "--target", "n2"];
    await cluster.run("n1", "enable", "nfs", "--cluster-id", "share", "--v4-min-version", "0", ...targets);
    for (const { name, addresses: own } of (await lab.mesh("n1")).members) addresses.set(name, own[0] ?? "");
    await Promise.all(["n1", "n2"].map(untilWritable));
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("are restarted when Ceph has blocklisted them", async () => {
    const pid = await gatewayPid("n1");
    const clients = ["tell", "mds.home:0", "client"];
    type Session = { id: number; inst: string; client_metadata: { entity_id: string } };
    const session = (await cluster.cephJson<Session[]>("n3", ...clients, "ls")).find(
      ({ inst, client_metadata }) =>
        inst.includes(`${addresses.get("n1")}:`) && client_metadata.entity_id.startsWith("nfs."),
    );
    await cluster.ceph("n3", ...clients, "evict", `id=${session?.id}`);
    await lab.waitFor("another gateway process", async () => (await gatewayPid("n1")) !== pid, minutes(1));
    await untilWritable("n1");
  });

  it("serve again after their pool was deleted", async () => {
    const pids = await Promise.all(["n1", "n2"].map(gatewayPid));
    await cluster.ceph("n3", "config", "set", "mon", "mon_allow_pool_delete", "true");
    await cluster.ceph("n3", "osd", "pool", "rm", ".nfs", ".nfs", "--yes-i-really-really-mean-it");
    await lab.waitFor(
      "other gateway processes",
      async () => (await Promise.all(["n1", "n2"].map(gatewayPid))).every((pid) => !pids.includes(pid)),
      { ...minutes(1), everyMs: 1000 },
    );
    await Promise.all(["n1", "n2"].map(untilWritable));
  });
});
