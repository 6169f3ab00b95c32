import { runOn } from "../lab/node-exec.ts";
import type { DemoCluster } from "./cluster.ts";
import type { Tell } from "./steps.ts";
import { fileName, type Storage } from "./storage.ts";

const pool = "documents";

/** Replaces the share in a lab without root, in which no share can be created. */
export class DemoPool implements Storage {
  readonly kind = "pool";
  readonly virtualIp = null;
  readonly #cluster: DemoCluster;

  constructor(cluster: DemoCluster) {
    this.#cluster = cluster;
  }

  async create(tell: Tell): Promise<void> {
    tell("a share would need root");
    tell(`microceph pool create ${pool}`);
    const pools = (await runOn(this.#cluster.lab, "n1", ["rados", "lspools"])).split("\n");
    if (!pools.includes(pool)) await this.#cluster.microceph("n1", ["pool", "create", pool]);
  }

  /** Every host serves a part of the pool. */
  servingHost(): Promise<string> {
    return Promise.resolve("n1");
  }

  command(action: "put" | "get"): string[] {
    return ["rados", "--pool", pool, action, fileName, "-"];
  }
}
