// NFS gateways on Ceph's blocklist, and without their pool.
import { afterAll, beforeAll, it } from "vitest";
import { minutes } from "../lab/support/cluster.ts";
import { labSuite } from "../lab/support/lab-suite.ts";
import { NfsPair } from "../lab/support/nfs-pair.ts";

labSuite("two NFS gateways", () => {
  let nfs: NfsPair;
  const gatewayPid = (node: string): Promise<number> => nfs.gatewayPid(node);
  const untilWritable = (node: string): Promise<void> => nfs.untilWritable(node);

  beforeAll(async () => {
    nfs = await NfsPair.up("nfs");
  });
  afterAll(async () => {
    await nfs?.lab.down();
  });

  it("are restarted when Ceph has blocklisted them", async () => {
    const { lab, cluster, addresses } = nfs;
    const pid = await gatewayPid("n1");
    const clients = ["tell", "mds.home:0", "client"];
    type Session = { id: number; inst: string; client_metadata: { entity_id: string } };
    const session = (await cluster.cephJson<Session[]>("n3", ...clients, "ls")).find(
      ({ inst, client_metadata }) =>
        inst.includes(`${addresses.get("n1")}:`) && client_metadata.entity_id.startsWith("nfs."),
    );
    await cluster.ceph("n3", ...clients, "evict", `id=${session?.id}`);
    await lab.waitFor("another gateway process", async () => (await gatewayPid("n1")) !== pid, {
      ...minutes(1),
      everyMs: 1000,
    });
    await untilWritable("n1");
  });

  it("serve again after their pool was deleted", async () => {
    const { lab, cluster } = nfs;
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
