// Compares two voters during the same seconds, neither of which is the leader. One runs every service and the active
// manager, and so sends every kind of probe. The difference also includes the reconcilers of those services.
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
const settleMs = 40_000;

/** Fails the active manager over until it runs on another node than this one, and returns its node. */
function managerBesides(cluster: LabCluster, node: string): Promise<string> {
  return cluster.lab.waitFor(
    `an active manager on another node than ${node}`,
    async () => {
      type Stat = { available: boolean; active_name: string };
      const { available, active_name: active } = await cluster.cephJson<Stat>("n1", "mgr", "stat");
      if (active === node) await cluster.ceph("n1", "mgr", "fail", node);
      return available && active !== node && active;
    },
    { ...minutes(2), everyMs: 1000 },
  );
}

export const bench: Bench = {
  name: "probes",
  about: "processor time that the probes of all services add to a daemon, against a voter without services",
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
    const host = await managerBesides(cluster, leader);
    const [idle = ""] = trio.filter((node) => node !== leader && node !== host);
    await enableServices(cluster, host);
    await delay(settleMs);
    say(`${host} runs all services, ${idle} runs none, and ${leader} is the leader`);

    const loadOf = (node: string, signal: AbortSignal): Promise<number> =>
      load([daemonCost(lab, node).pid], signal);
    let reference = 0;
    const comparison: Comparison = {
      title: "processor time that all services add",
      unit: "s/min",
      reference: "a voter without services",
      absoluteAim: 0.2,
      ours: async (signal) => {
        const [withServices, without] = await Promise.all([loadOf(host, signal), loadOf(idle, signal)]);
        reference = without;
        return withServices - without;
      },
      theirs: async () => reference,
    };
    const kept = stack.move();
    return { comparisons: [comparison], dispose: () => kept.disposeAsync() };
  },
};
