// One host runs every service and the active manager, and so gets every kind of probe. The probes cost far less than
// the variation in a daemon's processor time, so probe-runner.ts sends them from a process of its own.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { processesOf } from "#scripts/lab/processes.ts";
import { enableManagerModules, enableServices } from "#test/lab/support/all-services.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { processorSeconds } from "#test/lab/support/daemon-cost.ts";
import { configWithDashboard } from "#test/lab/support/dashboard.ts";
import { healthyTrio, trio } from "#test/lab/support/healthy-trio.ts";
import type { Bench, Comparison } from "./bench.ts";

const host = "n2";
const periodsPerMinute = 6;
/** The probes of twenty minutes, sent without a pause, stand out from what the services use when they are idle. */
const fastPeriods = 120;
/** In three periods, every kind of probe is sent at least once. */
const pacedPeriods = 3;
const answeringPrograms = /(?:radosgw|ganesha\.nfsd|haproxy|-mirror|ceph-mgr|ceph-osd)$/;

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
  about: "processor time of sending and answering the probes of all services",
  runs: 5,
  warmUps: 0,
  async open(say) {
    await using stack = new AsyncDisposableStack();
    const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), "microceph-bench-")));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDashboard(path);
    const { lab, cluster } = await healthyTrio("bench-probes");
    stack.defer(() => lab.down());
    await enableManagerModules(cluster);
    await enableServices(cluster, host);
    await moveManager(cluster, host);
    await cluster.healthy("n1");
    const { ip } = await lab.node(host);
    const runner = [process.execPath, join(import.meta.dirname, "probe-runner.ts"), host, ip];
    const probe = async (paced: number): Promise<number> =>
      Number(await lab.run(host, [...runner, String(fastPeriods), String(paced)], minutes(3)));
    await lab.waitFor("every service to answer its probe", () => probe(0).then(() => true), minutes(2));

    const secondsDuring = async (work: () => Promise<unknown>): Promise<number> => {
      const pids = trio
        .flatMap((node) => processesOf(lab.hosts.node(node).holder))
        .flatMap(({ pid, args }) => (answeringPrograms.test(args[0] ?? "") ? pid : []));
      const total = (): number => pids.reduce((sum, pid) => sum + processorSeconds(pid), 0);
      const before = total();
      await work();
      return total() - before;
    };
    const comparison: Comparison = {
      title: "processor time of the probes",
      unit: "s/min",
      reference: "nothing",
      absoluteAim: 0.2,
      ours: async (signal) => {
        const sending = (await probe(pacedPeriods)) * (periodsPerMinute / pacedPeriods);
        const start = performance.now();
        const probed = await secondsDuring(() => probe(0));
        const idle = await secondsDuring(() => delay(performance.now() - start, undefined, { signal }));
        const answering = (probed - idle) * (periodsPerMinute / fastPeriods);
        say(`sending takes ${sending.toFixed(3)} s/min, and answering ${answering.toFixed(3)} s/min`);
        return sending + answering;
      },
    };
    const kept = stack.move();
    return { comparisons: [comparison], dispose: () => kept.disposeAsync() };
  },
};
