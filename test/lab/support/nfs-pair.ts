import { type LabCluster, minutes } from "./cluster.ts";
import { healthyTrio } from "./healthy-trio.ts";
import type { Lab } from "./lab.ts";
import { pidOf } from "./supervised.ts";

/** Three hosts with the file system `home`, which gateways on n1 and n2 export as `/shared`. n3 is the client. */
export class NfsPair {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly addresses: Map<string, string> = new Map();
  #probes = 0;

  private constructor(cluster: LabCluster) {
    this.cluster = cluster;
    this.lab = cluster.lab;
  }

  static async up(purpose: string): Promise<NfsPair> {
    const { lab, cluster } = await healthyTrio(purpose);
    const pair = new NfsPair(cluster);
    try {
      await cluster.run("n1", "fs", "create", "home");
      await cluster.run("n1", "nfs", "export", "create", "/shared", "--fs", "home", "--client", "*");
      const targets = ["--target", "n1", "--target", "n2"];
      await cluster.run("n1", "enable", "nfs", "--cluster-id", "share", "--v4-min-version", "0", ...targets);
      for (const { name, addresses } of (await lab.mesh("n1")).members)
        pair.addresses.set(name, addresses[0] ?? "");
      await Promise.all(["n1", "n2"].map((node) => pair.untilWritable(node)));
      return pair;
    } catch (error) {
      await lab.down();
      throw error;
    }
  }

  /** Runs a shell script on the client. */
  sh(script: string): Promise<string> {
    return this.lab.run("n3", ["timeout", "20", "sh", "-ec", script], minutes(1));
  }

  /** The URL of a path at one gateway, quoted for the shell. */
  url(node: string, path: string): string {
    return `'nfs://${this.addresses.get(node)}/shared/${path}?version=4'`;
  }

  gatewayPid(node: string): Promise<number> {
    return pidOf(this.lab, node, `nfs.${node}`);
  }

  async untilWritable(node: string): Promise<void> {
    await this.lab.waitFor(
      `the gateway of ${node} to take a file`,
      () => this.sh(`nfs-cp /etc/hostname ${this.url(node, `probe-${this.#probes++}`)}`),
      { ...minutes(3), everyMs: 2000 },
    );
  }
}
