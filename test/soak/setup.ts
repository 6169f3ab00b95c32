import type { S3User } from "#features/access/s3/contract.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { makeHealthy } from "#test/lab/support/healthy-trio.ts";
import { mostBlocks } from "./checking-client.ts";
import { blockBytes } from "./ledger.ts";

/** This host is not a member, and has no faults. */
export const clientHost = "n4";

/** An image, a file system, two shares, gateways at one address, and a host for the clients. Returns the clients' arguments. */
export async function prepare(cluster: LabCluster, withRbdAndS3: boolean): Promise<string[]> {
  const { lab } = cluster;
  await makeHealthy(cluster, (node) => lab.disk(node, "4G"));
  const address = lab.hosts.node("n1").record.address.replace(/\.\d+\/\d+$/, ".100");
  const vip = `${address}/24`;
  const size = `${(mostBlocks * blockBytes) / 2 ** 20}M`;
  await Promise.all([
    // Small objects, so that the blocks lie in many placement groups.
    withRbdAndS3 && lab.run("n2", ["rbd", "create", "data/soak", "--size", size, "--object-size", "64K"]),
    cluster.run("n3", "fs", "create", "soak"),
    withRbdAndS3 && cluster.run("n1", "enable", "rgw", "--count", "2", "--port", "8080"),
    lab.add(clientHost, { bare: true }),
  ]);
  await lab.run("n1", ["microceph", "user", "add", "soak"], { ...minutes(1), input: "soak-password\n" });
  const client = ["--client", (await lab.node(clientHost)).ip];
  await cluster.run("n1", "share", "create", "soak-nfs", "--nfs", ...client, "--vip", vip);
  await cluster.run("n1", "share", "create", "soak-smb", "--recycle-bin", "none", ...client);
  const keys = withRbdAndS3 ? await createS3User(cluster) : [];
  const key = await cluster.ceph("n1", "auth", "get-key", "client.admin");
  const input = `${await cluster.ceph("n1", "config", "generate-minimal-conf")}\n[client]\nkey = ${key}\n`;
  await lab.run(clientHost, ["sh", "-c", `mkdir -p ${nodeStateDir}/conf && cat >"$CEPH_CONF"`], { input });
  // With the default of ten minutes, no fault would last until the time at which a takeover is announced.
  await cluster.run("n1", "mesh", "setting", "set", "grace.service", "40");
  await cluster.settled("n1");
  return [address, ...keys];
}

async function createS3User(cluster: LabCluster): Promise<string[]> {
  const user = JSON.parse(await cluster.run("n1", "s3", "user", "add", "soak", "--format", "json")) as S3User;
  return user.keys.flatMap((one) => [one.access_key, one.secret_key]);
}
