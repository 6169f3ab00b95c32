// One voter runs every service and the active manager, and so sends every kind of probe. It is compared with a voter
// without services during the same seconds; neither is the leader. The same difference during a maintenance, in which
// a member probes nothing, is the cost of the services' reconcilers, and is subtracted.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { enableManagerModules, enableServices } from "../lab/support/all-services.ts";
import { type LabCluster, minutes } from "../lab/support/cluster.ts";
import { daemonCost } from "../lab/support/daemon-cost.ts";
import { configWithDashboard } from "../lab/support/dashboard.ts";
import { healthyTrio, trio } from "../lab/support/healthy-trio.ts";
import type { Bench, Comparison } from "./bench.ts";
import { load } from "./processor-load.ts";

/** A daemon collects its garbage 30 s after the last decision. */
const settleMs = 35_000;

/** Fails the active manager over until it runs on this node. */
async function moveManager(cluster: LabCluster, node: string): Promise<void> {
  await cluster.lab.waitFor(
    `the active manager on ${node}`,
    async () => {
      type Stat = { available: boolean; active_name: string };
      const { available, active_name: active } = await cluster.cephJson<Stat>("n1", "mgr", "stat");
      if (active !== node && active !== "") await cluster.ceph("n1", "mgr", "fail", active);
      return available && active === node;
    },
    { ...minutes(2), everyMs: 1000 },
  );
}

export const bench: Bench = {
  name: "probes",
  about: "processor time that the probes of all services add to a daemon",
  runs: 5,
  warmUps: 0,
  async open(say) {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), "microceph-bench-")));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDashboard(path);
    const { lab, cluster } = await healthyTrio("bench-probes");
    stack.defer(() => lab.down());
    await enableManagerModules(cluster);
    const { name: leader } = await cluster.holder("n1");
    const [host = "", idle = ""] = trio.filter((node) => node !== leader);
    await enableServices(cluster, host);
    await cluster.run("n1", "cluster", "maintenance", "enter", host);
    await moveManager(cluster, host);
    await delay(settleMs);

    const excess = async (signal: AbortSignal): Promise<number> => {
      const loadOf = (node: string): Promise<number> => load([daemonCost(lab, node).pid], signal);
      const [withServices, without] = await Promise.all([loadOf(host), loadOf(idle)]);
      say(`with services ${withServices.toFixed(2)} s/min, without ${without.toFixed(2)} s/min`);
      return withServices - without;
    };
    const { signal } = new AbortController();
    const withoutProbes = ((await excess(signal)) + (await excess(signal))) / 2;
    say(`without probes, the services add ${withoutProbes.toFixed(2)} s/min`);
    await cluster.run("n1", "cluster", "maintenance", "exit", host);

    const comparison: Comparison = {
      title: "processor time of the probes",
      unit: "s/min",
      reference: "nothing",
      absoluteAim: 0.2,
      ours: async (turn) => (await excess(turn)) - withoutProbes,
    };
    const kept = stack.move();
    return { comparisons: [comparison], dispose: () => kept.disposeAsync() };
  },
};
