import type { MeshStatus } from "#api/contract/mesh-status.ts";
import type { StatusReport } from "#features/monitoring/status/contract.ts";
import { callDaemon } from "../lab/control-socket.ts";
import type { LabHosts } from "../lab/lab-hosts.ts";
import { runOn } from "../lab/node-exec.ts";
import { obstacleToHealth } from "./health.ts";
import type { Tell } from "./steps.ts";
import { until } from "./until.ts";

/** The demo's cluster. Every change is a command that a user would type. Waiting polls the API, which is cheaper. */
export class DemoCluster {
  readonly lab: LabHosts;
  readonly nodes: readonly string[];

  constructor(lab: LabHosts) {
    this.lab = lab;
    this.nodes = lab.record().nodes.map(({ name }) => name);
  }

  microceph(node: string, args: readonly string[], input = ""): Promise<string> {
    return runOn(this.lab, node, ["microceph", ...args], { deadlineMs: 240_000, input });
  }

  /** Returns the reply of a node's API. The request is repeated, because a busy node may refuse it. */
  get<T>(node: string, path: string): Promise<T> {
    return until(`a reply of ${node} to GET ${path}`, 60_000, async (waiting) => {
      const { status, body } = await callDaemon(this.lab.node(node).holder, "GET", path, undefined, 30_000);
      waiting(`status ${status}`);
      return status === 200 ? (body as { metadata: T }).metadata : undefined;
    });
  }

  mesh(node: string): Promise<MeshStatus> {
    return this.get(node, "/1.0/mesh");
  }

  /** Waits until all nodes are members of one cluster, and until Ceph runs. */
  async formed(tell: Tell): Promise<void> {
    await until("one cluster of all nodes", 120_000, async (waiting) => {
      const all = await Promise.all(this.nodes.map((node) => this.mesh(node)));
      waiting(all.map(({ self }) => `${self.name} is ${self.state}`).join(", "));
      const isWhole = all.every(
        (one) => one.self.state === "member" && one.cluster?.id === all[0]?.cluster?.id,
      );
      return isWhole || undefined;
    });
    tell(`members: ${this.nodes.join(", ")}`);
    await Promise.all(this.nodes.map((node) => this.microceph(node, ["waitready", "--timeout", "180"])));
    tell("Ceph is running");
  }

  /** Adds disks in files until each node has `each` of them. */
  async addDisks(each: number, tell: Tell): Promise<void> {
    tell(`microceph disk add loop,1G,${each}`);
    await Promise.all(
      this.nodes.map(async (node) => {
        const { self, disks } = await this.get<StatusReport>(node, "/1.0/status");
        const missing = each - disks.filter(({ location }) => location === self.name).length;
        if (missing > 0) await this.microceph(node, ["disk", "add", `loop,1G,${missing}`]);
      }),
    );
  }

  /**
   * Waits until every node reports a healthy cluster, and returns which failures the cluster survives.
   * @param since the time of the last change, in milliseconds since 1970
   */
  healthy(since: number): Promise<string> {
    return until("a healthy cluster", 300_000, async (waiting) => {
      let survives = "";
      for (const node of this.nodes) {
        const report = await this.get<StatusReport>(node, "/1.0/status");
        const obstacle = obstacleToHealth(report, since);
        if (obstacle !== null) return void waiting(`${node}: ${obstacle}`);
        survives = report.headroom?.survives.text ?? "";
      }
      return survives;
    });
  }
}
