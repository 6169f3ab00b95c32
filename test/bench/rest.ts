// What three voters with OSDs take while nothing happens, beside three bare libp2p hosts and three bare etcds.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { processesOfProgram } from "../../scripts/lab/node-daemon.ts";
import { processesOf } from "../../scripts/lab/processes.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { residentMB } from "../lab/support/daemon-cost.ts";
import { Lab } from "../lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";
import { load } from "./processor-load.ts";

const nodes = ["n1", "n2", "n3"];
/** Milliseconds that everything is left alone first: memory is given back after 30 s of rest. */
const settleMs = 60_000;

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

/** Both sides during the same seconds. */
function loads(
  ours: readonly number[],
  theirs: readonly number[],
): Pick<Comparison, "unit" | "ours" | "theirs"> {
  let turn: readonly [number, number] = [0, 0];
  return {
    unit: "s/min",
    ours: async (signal) => {
      turn = await Promise.all([load(ours, signal), load(theirs, signal)]);
      return turn[0];
    },
    theirs: async () => turn[1],
  };
}

export const bench: Bench = {
  name: "rest",
  about: "processor time and memory of three idle voters with OSDs, against bare libp2p hosts and bare etcd",
  runs: 3,
  warmUps: 0,
  async open() {
    await using stack = new AsyncDisposableStack();
    const { hosts, etcds } = await startReferences(stack);
    const lab = stack.adopt(await Lab.up("bench-rest", { nodes: 3 }), (one) => one.down());
    const cluster = new LabCluster(lab);
    await cluster.formed(nodes);
    await cluster.seated("n1", 3);
    await Promise.all(nodes.map((node) => cluster.run(node, "disk", "add", "loop,1G,1")));
    await cluster.healthy("n1");
    await delay(settleMs);
    const pidsOf = (program: string): number[] =>
      nodes.flatMap((node) =>
        processesOfProgram(processesOf(lab.hosts.node(node).holder), program).map(({ pid }) => pid),
      );
    const daemons = pidsOf("daemon");
    const guards = nodes
      .flatMap((node) => lab.processes(node))
      .flatMap(({ pid, args }) => (args.includes("host.disk_guard:watch") ? pid : []));
    if (guards.length !== nodes.length)
      throw new Error(`found ${guards.length} guards on ${nodes.length} nodes`);
    const reference = "a bare libp2p host";
    const comparisons: Comparison[] = [
      {
        title: "etcd, processor time",
        reference: "bare etcd",
        absoluteAim: 0.5,
        ...loads(pidsOf("etcd"), etcds),
      },
      { title: "daemon, processor time", reference, absoluteAim: 0.3, ...loads(daemons, hosts) },
      {
        ...{ title: "largest daemon, resident memory", unit: "MB", reference, aim: 1.1 },
        ours: async () => Math.max(...daemons.map(residentMB)),
        theirs: async () => Math.max(...hosts.map(residentMB)),
      },
      {
        ...{ title: "guard of the system disk, processor time", unit: "s/min", reference: "" },
        ours: (signal) => load(guards, signal),
      },
      {
        ...{ title: "largest guard of the system disk, resident memory", unit: "MB", reference: "" },
        ours: async () => Math.max(...guards.map(residentMB)),
      },
    ];
    const kept = stack.move();
    return { comparisons, dispose: () => kept.disposeAsync() };
  },
};
