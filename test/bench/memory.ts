// Three hosts with 4 GiB each, under sustained writes and the recovery of a lost OSD.
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { MemoryLimits } from "#test/lab/support/memory-limits.ts";
import type { Bench, Comparison } from "./bench.ts";

const mib = 2 ** 20;
const limitMib = 4096;
const writeMs = 120_000;
const sampleMs = 250;
const progressMs = 30_000;
const clients = { rados: "n1", s3: "n2", cephfs: "n3", rbd: "n3" };

type Say = (line: string) => void;

interface HostFigures {
  readonly anonymousMib: number;
  readonly withPageCacheMib: number;
  readonly kills: number;
}

async function build(cluster: LabCluster, limits: MemoryLimits): Promise<void> {
  for (const node of trio) await limits.start(node, limitMib * mib);
  await cluster.formedWithDisks(trio, async () => ["loop,8G,2"]);
  await cluster.settled("n1");
  // The only change to Ceph's defaults. It makes each primary OSD cache the data that it writes.
  await cluster.ceph("n1", "config", "set", "osd", "bluestore_default_buffered_write", "true");
  await cluster.run("n1", "pool", "create", "data");
  await Promise.all([
    cluster.run("n1", "enable", "rgw", "--count", "3"),
    cluster.run("n2", "fs", "create", "files"),
    cluster.lab.run("n3", ["rbd", "create", "data/soak", "--size", "16M"], minutes(2)),
  ]);
  const user =
    "radosgw-admin user create --uid bench --display-name bench --access-key access --secret-key secret";
  await cluster.lab.run("n1", user.split(" "), minutes(2));
}

/** Runs a client of each protocol for as long as `work` takes. */
async function underLoad(lab: Lab, say: Say, work: () => Promise<void>): Promise<void> {
  const client = [
    "env",
    `CEPH_CONF=${join(nodeStateDir, "conf", "ceph.conf")}`,
    "python3",
    "-B",
    join(import.meta.dirname, "ceph", "sustained-load.py"),
  ];
  const load = Promise.all(
    Object.entries(clients).map(async ([kind, node]) => {
      const bytes = await lab.run(node, [...client, kind, "127.0.0.1", "access", "secret"], minutes(30));
      say(`${kind} wrote ${Math.round(Number(bytes) / mib)} MiB`);
    }),
  );
  await Promise.race([load, work()]);
  await Promise.all(trio.map((node) => lab.run(node, ["touch", "/run/stop-load"])));
  await load;
}

/** The other OSD of n1 has to take all data of the lost one. */
async function loseOsd(cluster: LabCluster, signal: AbortSignal): Promise<void> {
  const osd = [...cluster.daemons("n1").keys()].find((name) => name.startsWith("osd.")) ?? "";
  await cluster.run("n1", "disk", "stop", osd);
  const waitUntilDegraded = (expected: boolean): Promise<boolean> =>
    cluster.lab.waitFor(
      `the data of ${osd} to be ${expected ? "degraded" : "recovered"}`,
      async (note) => {
        const states = await cluster.ceph("n1", "pg", "stat");
        note(states);
        return signal.aborted || /degraded|undersized|peering|activating|unknown/.test(states) === expected;
      },
      { ...minutes(20), everyMs: 3_000 },
    );
  await waitUntilDegraded(true);
  await cluster.ceph("n1", "osd", "out", osd);
  await waitUntilDegraded(false);
  signal.throwIfAborted();
}

/** The present anonymous memory of each large process of a host, in MiB. */
function processSizes(lab: Lab, node: string): string {
  const sizes = lab.processes(node).flatMap(({ pid, args }) => {
    const name = basename(args[0] ?? "");
    if (!/^(ceph-|radosgw|etcd|node|microcephd)/.test(name)) return [];
    try {
      const kib = Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]);
      return `${name} ${Math.round(kib / 1024)}`;
    } catch {
      // The process has exited since it was listed.
      return [];
    }
  });
  return sizes.join(", ");
}

/** Samples the hosts while `work` runs. It prints the figures so far, so that an interrupted run still yields some. */
async function watchHosts(
  lab: Lab,
  limits: MemoryLimits,
  say: Say,
  work: () => Promise<void>,
): Promise<Map<string, HostFigures>> {
  const peaks = new Map<string, number>();
  const figuresOf = (node: string): HostFigures => ({
    anonymousMib: Math.round((peaks.get(node) ?? 0) / mib),
    withPageCacheMib: Math.round(limits.peakBytes(node) / mib),
    kills: limits.oomKills(node),
  });
  const printProgress = (): void => {
    for (const node of trio) {
      const { anonymousMib, withPageCacheMib, kills } = figuresOf(node);
      say(
        `${node}: peak ${anonymousMib} MiB, ${withPageCacheMib} MiB with the page cache, ${kills} killed; now ${processSizes(lab, node)}`,
      );
    }
  };
  const sampler = setInterval(() => {
    for (const node of trio) peaks.set(node, Math.max(peaks.get(node) ?? 0, limits.anonymousBytes(node)));
  }, sampleMs);
  const printer = setInterval(printProgress, progressMs);
  try {
    await work();
  } finally {
    clearInterval(sampler);
    clearInterval(printer);
    printProgress();
  }
  return new Map(trio.map((node) => [node, figuresOf(node)]));
}

async function runScenario(
  cluster: LabCluster,
  limits: MemoryLimits,
  say: Say,
  signal: AbortSignal,
): Promise<Map<string, HostFigures>> {
  await build(cluster, limits);
  say(`the cluster is ready\n${await cluster.run("n1", "memory")}`);
  return watchHosts(cluster.lab, limits, say, () =>
    underLoad(cluster.lab, say, async () => {
      await delay(writeMs, undefined, { signal });
      say("an OSD of n1 is lost");
      await loseOsd(cluster, signal);
      say("its data is recovered");
    }),
  );
}

export const bench: Bench = {
  name: "memory",
  about: "the peak memory of three hosts with 4 GiB each, under writes and the recovery of an OSD",
  runs: 1,
  warmUps: 0,
  async open(print) {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = "/dev/null";
    const begin = performance.now();
    const say: Say = (line) => print(`${Math.round((performance.now() - begin) / 1000)} s: ${line}`);
    const cluster = new LabCluster(await Lab.up("bench-mem", { nodes: 3, bare: true }));
    const limits = new MemoryLimits(cluster.lab);
    // All figures come from one run of the scenario.
    let ours: Promise<Map<string, HostFigures>> | undefined;
    const figure = (node: string, name: keyof HostFigures, title: string, unit: string): Comparison => ({
      title: `${node}, ${title}`,
      unit,
      reference: "",
      ours: async (signal) => {
        ours ??= runScenario(cluster, limits, say, signal);
        return (await ours).get(node)?.[name] ?? Number.NaN;
      },
    });
    const comparisons = trio.flatMap((node) => [
      { ...figure(node, "kills", "processes killed for lack of memory", "kills"), absoluteAim: 0 },
      { ...figure(node, "anonymousMib", "peak of anonymous memory", "MiB"), absoluteAim: limitMib },
      figure(node, "withPageCacheMib", "peak with the page cache", "MiB"),
    ]);
    return { comparisons, dispose: () => limits.down() };
  },
};
