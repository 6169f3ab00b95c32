// A cluster with ten times as much of everything against a small one, side by side: listings, and the daemon itself.
import { setTimeout as delay } from "node:timers/promises";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { daemonCost } from "#test/lab/support/daemon-cost.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";

/** Ten times this is what one machine can still run. Each change of a setting is an event. */
const small = { members: 1, osds: 1, users: 2, pools: 1, exports: 2, settings: 20, changes: 100 };
const listings = [
  "status",
  "cluster list",
  "disk list",
  "s3 user list",
  "pool list",
  "nfs export list",
  "mesh setting list",
  "events",
];
/** A whole round of the daemon's timers, so that each turn has the same work in it. */
const restMs = 60_000;

/** Prints milliseconds and the most resident kilobytes of a command; entering the host is not counted. */
const measure = `import resource, subprocess, sys, time
begin = time.monotonic()
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
print([(time.monotonic() - begin) * 1000, resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss])`;

async function fill(lab: Lab, factor: number, say: (line: string) => void): Promise<void> {
  const cluster = new LabCluster(lab);
  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const each = async (what: keyof typeof small, make: (index: number) => Promise<unknown>): Promise<void> => {
    say(`${small[what] * factor} ${what}`);
    for (let index = 0; index < small[what] * factor; index += 1) await make(index);
  };
  await run("cluster bootstrap");
  await run(`disk add loop,1G,${small.osds * factor}`);
  await run("enable rgw");
  await run("fs create home");
  await each("pools", (index) => run(`pool create pool${index} --pg-num 1`));
  await each("users", (index) => run(`s3 user add user${index}`));
  await each("exports", (index) => run(`nfs export create /export${index} --fs home --client *`));
  await each("changes", async (index) => {
    const path = `/1.0/settings/bench.key${index % (small.settings * factor)}`;
    const { status, body } = await lab.api("n1", "PUT", path, { value: String(index) });
    if (status !== 200) throw new Error(`PUT ${path}: ${JSON.stringify(body)}`);
  });
  await each("members", (index) => lab.hosts.up({ nodes: index + 1 }));
  await cluster.formed(lab.hosts.record().nodes.map(({ name }) => name));
  await cluster.settled("n1");
}

function comparisons(one: Lab, ten: Lab): Comparison[] {
  const compare = (title: string, unit: string, figure: (lab: Lab) => Promise<number>): Comparison => ({
    title,
    unit,
    reference: "a tenth of the size",
    ours: () => figure(ten),
    theirs: () => figure(one),
  });
  const command = async (lab: Lab, line: string): Promise<[number, number]> =>
    (await lab.json("n1", ["python3", "-c", measure, "microceph", ...line.split(" ")])) as [number, number];
  return [
    ...listings.flatMap((line) => [
      compare(`${line}, time`, "ms", async (lab) => (await command(lab, line))[0]),
      compare(`${line}, memory`, "MB", async (lab) => ((await command(lab, line))[1] * 1024) / 1e6),
    ]),
    compare("daemon at rest, processor time", "s/min", async (lab) => {
      const before = daemonCost(lab, "n1").seconds;
      await delay(restMs);
      return ((daemonCost(lab, "n1").seconds - before) * 60_000) / restMs;
    }),
    compare("daemon, memory", "MB", async (lab) => daemonCost(lab, "n1").residentMB),
  ];
}

export const bench: Bench = {
  name: "growth",
  about: "listings and daemon with ten times the members, OSDs, users, pools, exports, settings and events",
  runs: 3,
  warmUps: 0,
  async open(say) {
    const labs: Lab[] = [];
    const dispose = async (): Promise<void> => {
      for (const lab of labs) await lab.down();
    };
    const build = async (factor: number): Promise<Lab> => {
      const lab = await Lab.up(`growth-${factor}`, { nodes: 1 });
      labs.push(lab);
      await fill(lab, factor, say);
      return lab;
    };
    try {
      return { comparisons: comparisons(await build(1), await build(10)), dispose };
    } catch (error) {
      await dispose();
      throw error;
    }
  },
};
