import type { LabCluster } from "./cluster.ts";
import { healthyTrio } from "./healthy-trio.ts";
import type { Lab } from "./lab.ts";

/**
 * The cluster of the gates in test/lab/shared: the healthy members n1, n2 and n3 with one OSD each, and a pool `data`.
 * It exists only while a test runs, and every test must leave it as it found it.
 */
export class SharedCluster {
  #cluster: LabCluster | undefined;

  get cluster(): LabCluster {
    if (this.#cluster === undefined) throw new Error("The shared cluster can be used only inside a test.");
    return this.#cluster;
  }

  get lab(): Lab {
    return this.cluster.lab;
  }

  async up(): Promise<void> {
    this.#cluster = (await healthyTrio("shared")).cluster;
    // The autoscaler would split the pool in the middle of some test, and no OSD may stop while placement groups peer.
    await this.cluster.stopAutoscaler("n1", "data");
  }

  async down(): Promise<void> {
    await this.#cluster?.lab.down();
  }

  /** Runs the CLI with `--format json`, and parses its output. */
  async json<T>(node: string, ...args: string[]): Promise<T> {
    return JSON.parse(await this.cluster.run(node, ...args, "--format", "json")) as T;
  }

  /** Adds a host that is not started yet, and returns its name. The test must power it off again. */
  async addHost(): Promise<string> {
    const name = `n${this.lab.hosts.record().nodes.length + 1}`;
    await this.lab.add(name, { bare: true });
    return name;
  }

  /** Throws unless the node can read the object that was written when the cluster was created. */
  async verifyData(node: string): Promise<void> {
    const text = await this.cluster.object(node, "data", "before");
    if (text !== "written when all was well") throw new Error(`The object now contains "${text}".`);
  }
}
