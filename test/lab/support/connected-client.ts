import type { Connection } from "#features/access/connect/contract.ts";
import type { LabCluster } from "./cluster.ts";

/** Runs `microceph connect` on a node. */
export async function connect(cluster: LabCluster, node: string, ...args: string[]): Promise<Connection> {
  return JSON.parse(await cluster.run(node, "connect", ...args, "--format", "json")) as Connection;
}

/**
 * Gives a host of the lab the monitor list and the key of a connection, for Ceph's userspace tools.
 * @returns the path of the configuration file, and the options with which a tool acts as the client
 */
export async function configureClient(
  { lab }: LabCluster,
  node: string,
  { addresses, entity, key }: Connection,
): Promise<{ conf: string; options: string[] }> {
  const conf = `/etc/ceph/${entity}.conf`;
  const input = `[global]\nmon_host = ${addresses.join(",")}\nkey = ${key}\nkeyring = /dev/null\n`;
  await lab.run(node, ["tee", conf], { input });
  return { conf, options: ["--conf", conf, "--name", entity] };
}
