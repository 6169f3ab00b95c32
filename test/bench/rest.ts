// What three voters with OSDs take while nothing happens, beside three bare libp2p hosts and three bare etcds.
// The cluster then gets a share, S3 and the page, and is compared with its own Ceph daemons.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ignoring } from "#files/if-present.ts";
import { processesOfProgram } from "#scripts/lab/node-daemon.ts";
import { processesOf } from "#scripts/lab/processes.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { processorSeconds, residentMB, wakeUps } from "#test/lab/support/daemon-cost.ts";
import { configWithDefaultTimers } from "#test/lab/support/default-timers.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";
import { type Meter, sharedTurns } from "./processor-load.ts";
import { diskComparisons } from "./rest-disks.ts";

const nodes = ["n1", "n2", "n3"];
/** Milliseconds that everything is left alone first: memory is given back after 30 s of rest. */
const settleMs = 60_000;
/** Each turn has the same number of periodic runs. With a share, some work runs only once a minute. */
const turnMs = { plain: 30_000, serving: 60_000 };
const cephPrograms = ["ceph-mon", "ceph-mgr", "ceph-osd", "ceph-mds", "radosgw"];

/** The pids of the references, which end with `stack`. */
async function startReferences(stack: AsyncDisposableStack): Promise<{ hosts: number[]; etcds: number[] }> {
  const { path: cwd } = stack.use(mkdtempDisposableSync(join(tmpdir(), "microceph-bench-")));
  const start = (program: string, args: readonly string[]) => {
    const child = spawn(program, args, { cwd, stdio: ["ignore", "pipe", "ignore"] });
    const ended = once(child, "exit");
    stack.defer(async () => {
      child.kill("SIGKILL");
      await ended;
    });
    return child;
  };
  const members = nodes.map((node) => `${node}=unix://${node}:0`).join();
  const addresses: string[] = [];
  const hosts: number[] = [];
  const etcds: number[] = [];
  for (const node of nodes) {
    const host = start(process.execPath, [
      join(import.meta.dirname, "reference", "bare-host.ts"),
      ...addresses,
    ]);
    const [address] = await once(host.stdout, "data", { signal: AbortSignal.timeout(60_000) });
    addresses.push(String(address).trim());
    hosts.push(host.pid ?? 0);
    const etcd = start("etcd", [
      ...[`--name=${node}`, `--initial-cluster=${members}`],
      ...["listen", "initial-advertise"].map((flag) => `--${flag}-peer-urls=unix://${node}:0`),
      ...["listen", "advertise"].map((flag) => `--${flag}-client-urls=unix://${node}:1`),
    ]);
    etcds.push(etcd.pid ?? 0);
  }
  return { hosts, etcds };
}

function pidsOf(lab: Lab, program: string): number[] {
  return nodes.flatMap((node) =>
    processesOfProgram(processesOf(lab.hosts.node(node).holder), program).map(({ pid }) => pid),
  );
}

function meterOf(pids: readonly number[]): Meter {
  return () => pids.reduce((sum, pid) => sum + processorSeconds(pid), 0) / nodes.length;
}

/** `sharedTurns` reports per minute, and this meter's result is to be per second. */
function wakeUpsOf(pids: readonly number[], threads: "main" | "all"): Meter {
  return () => pids.reduce((sum, pid) => sum + wakeUps(pid, threads), 0) / nodes.length / 60;
}

/** The daemons with etcd, the guard, the `ceph` process and all short-lived programs, but not the supervised services. */
function secondsWithChildren(lab: Lab, daemons: readonly number[]): number {
  const children = nodes
    .flatMap((node) => processesOf(lab.hosts.node(node).holder))
    .flatMap(({ pid, parent }) => (daemons.includes(parent) ? pid : []));
  let seconds = 0;
  for (const pid of children) {
    try {
      seconds += processorSeconds(pid);
    } catch (error) {
      // A child that has just ended is counted with its daemon.
      ignoring("ENOENT", "ESRCH")(error as NodeJS.ErrnoException);
    }
  }
  for (const pid of daemons) seconds += processorSeconds(pid, { withEndedChildren: true });
  return seconds / nodes.length;
}

/** The first turn of these comparisons enables the services, so they must come last. */
function withServices(cluster: LabCluster, daemons: readonly number[]): Comparison[] {
  const { lab } = cluster;
  const cephPids = (): number[] => cephPrograms.flatMap((program) => pidsOf(lab, program));
  const meters = {
    daemon: meterOf(daemons),
    wakeUps: wakeUpsOf(daemons, "main"),
    withChildren: () => secondsWithChildren(lab, daemons),
    ceph: () => meterOf(cephPids())(),
  };
  const load = sharedTurns(meters, turnMs.serving, async (signal) => {
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100/24");
    await lab.run("n1", ["microceph", "user", "add", "alice"], { ...minutes(1), input: "alice-password\n" });
    await cluster.run("n1", "share", "create", "photos", "--vip", vip);
    await cluster.run("n1", "enable", "rgw", "--count", "2", "--port", "8080");
    await cluster.run("n1", "ui");
    await cluster.healthy("n1");
    await delay(settleMs, undefined, { signal });
  });
  const stopped = sharedTurns({ ceph: () => wakeUpsOf(cephPids(), "all")() }, turnMs.plain, async () => {
    await Promise.all(nodes.map((node) => lab.kill(node, "daemon")));
  });
  const title = "with a share, S3 and the page";
  const againstCeph = { unit: "s/min", reference: "Ceph's daemons" };
  return [
    {
      title: `${title}: daemon and children`,
      ...againstCeph,
      aim: 0.5,
      ours: load("withChildren"),
      theirs: load("ceph"),
    },
    { title: `${title}: daemon alone`, ...againstCeph, ours: load("daemon"), theirs: load("ceph") },
    {
      ...{ title: `${title}: largest daemon, resident memory`, unit: "MB", reference: "" },
      ours: async () => Math.max(...daemons.map(residentMB)),
    },
    // This comparison stops the daemons. Its own turns have been measured with the first comparison.
    {
      title: `${title}: wake-ups of the daemon's main thread`,
      ...{ unit: "1/s", reference: "all threads of Ceph, with microcephd stopped", absoluteAim: 22 },
      ours: load("wakeUps"),
      theirs: stopped("ceph"),
    },
  ];
}

export const bench: Bench = {
  name: "rest",
  about:
    "processor time and memory of three idle voters without and with services, against libp2p, etcd and Ceph",
  runs: 3,
  warmUps: 0,
  async open() {
    await using stack = new AsyncDisposableStack();
    const { hosts, etcds } = await startReferences(stack);
    // The lab's short timers would make Ceph look busier than it is.
    const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), "microceph-bench-")));
    process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(path);
    const lab = stack.adopt(await Lab.up("bench-rest", { nodes: 3 }), (one) => one.down());
    const cluster = new LabCluster(lab);
    await cluster.formed(nodes);
    await cluster.seated("n1", 3);
    await Promise.all(nodes.map((node) => cluster.run(node, "disk", "add", "loop,4G,1")));
    await cluster.healthy("n1");
    await delay(settleMs);
    const daemons = pidsOf(lab, "daemon");
    const guards = nodes
      .flatMap((node) => lab.processes(node))
      .flatMap(({ pid, args }) => (args.includes("host.disk_guard:watch") ? pid : []));
    if (guards.length !== nodes.length)
      throw new Error(`found ${guards.length} guards on ${nodes.length} nodes`);
    const meters = {
      daemon: meterOf(daemons),
      bareHost: meterOf(hosts),
      etcd: meterOf(pidsOf(lab, "etcd")),
      bareEtcd: meterOf(etcds),
      guard: meterOf(guards),
    };
    const load = sharedTurns(meters, turnMs.plain);
    const reference = "a bare libp2p host";
    const comparisons: Comparison[] = [
      {
        title: "etcd, processor time",
        reference: "bare etcd",
        absoluteAim: 0.5,
        unit: "s/min",
        ours: load("etcd"),
        theirs: load("bareEtcd"),
      },
      {
        title: "daemon, processor time",
        reference,
        absoluteAim: 0.5,
        unit: "s/min",
        ours: load("daemon"),
        theirs: load("bareHost"),
      },
      {
        ...{ title: "largest daemon, resident memory", unit: "MB", reference, absoluteAim: 130 },
        ours: async () => Math.max(...daemons.map(residentMB)),
        theirs: async () => Math.max(...hosts.map(residentMB)),
      },
      {
        ...{ title: "guard of the system disk, processor time", unit: "s/min", reference: "" },
        ours: load("guard"),
      },
      {
        ...{ title: "largest guard of the system disk, resident memory", unit: "MB", reference: "" },
        ours: async () => Math.max(...guards.map(residentMB)),
      },
      ...withServices(cluster, daemons),
      ...diskComparisons(),
    ];
    const kept = stack.move();
    return { comparisons, dispose: () => kept.disposeAsync() };
  },
};
