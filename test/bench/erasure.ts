// The speed of a pool from `pool create --erasure`, against a pool on the same OSDs that was tuned by hand to the
// recommendations in Ceph 20's manual.
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { processorSeconds } from "#test/lab/support/daemon-cost.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";

const setUp = `microceph cluster bootstrap
microceph disk add loop,4G,4
ceph config set global osd_pool_default_pg_autoscale_mode off
microceph pool create ours --erasure 2+2 --pg-num 16

ceph osd erasure-code-profile set tuned plugin=isa technique=reed_sol_van k=2 m=2 stripe_unit=16K crush-failure-domain=osd
ceph osd pool create tuned.data 16 16 erasure tuned
ceph osd pool set tuned.data allow_ec_overwrites true
ceph osd pool set tuned.data allow_ec_optimizations true
ceph osd pool application enable tuned.data rbd
ceph osd pool create tuned 8
rbd pool init tuned

rbd create ours/disk --size 128M
rbd create tuned/disk --size 128M --data-pool tuned.data
for pool in ours tuned; do rbd bench $pool/disk --io-type write --io-size 4M --io-total 128M; done`;

interface Workload {
  readonly title: string;
  readonly options: string;
  readonly ioKib: number;
  /** A round takes about a second, so that both pools meet nearly the same load from other processes. */
  readonly totalMib: number;
}

const workloads: readonly Workload[] = [
  {
    title: "sequential writes of 4 MiB",
    options: "--io-type write --io-threads 4",
    ioKib: 4096,
    totalMib: 64,
  },
  {
    title: "sequential reads of 4 MiB",
    options: "--io-type read --io-threads 4",
    ioKib: 4096,
    totalMib: 256,
  },
  { title: "random writes of 16 KiB", options: "--io-type write --io-pattern rand", ioKib: 16, totalMib: 4 },
  { title: "random reads of 16 KiB", options: "--io-type read --io-pattern rand", ioKib: 16, totalMib: 24 },
];

type Pool = "ours" | "tuned";
/** Both figures are in seconds per GiB. */
type Round = Readonly<Record<"elapsed time" | "processor time of the OSDs", number>>;
type Turn = Readonly<Record<Pool, Round>>;

async function runRound(
  cluster: LabCluster,
  pool: Pool,
  { options, ioKib, totalMib }: Workload,
): Promise<Round> {
  const osds = [...cluster.daemons("n1")].filter(([name]) => name.startsWith("osd."));
  const osdSeconds = (): number => osds.reduce((sum, [, pid]) => sum + processorSeconds(pid), 0);
  const command = `rbd bench ${pool}/disk --rbd-cache=false ${options} --io-size ${ioKib}K --io-total ${totalMib}M`;
  const before = osdSeconds();
  const output = await cluster.lab.run("n1", command.split(" "), minutes(5));
  const spent = osdSeconds() - before;
  const [, operations] = /^elapsed:.* ops\/sec: *([\d.]+)/m.exec(output) ?? [];
  if (operations === undefined) throw new Error(`rbd bench printed no result: ${output}`);
  return {
    "elapsed time": 2 ** 20 / (Number(operations) * ioKib),
    "processor time of the OSDs": (spent * 1024) / totalMib,
  };
}

/** Both comparisons of a workload report the same turns. The pools alternate in going first. */
function comparisonsOf(cluster: LabCluster, workload: Workload): Comparison[] {
  const turns: Turn[] = [];
  const runTurn = async (): Promise<Turn> => {
    const run = (pool: Pool): Promise<Round> => runRound(cluster, pool, workload);
    return turns.length % 2 === 0
      ? { ours: await run("ours"), tuned: await run("tuned") }
      : { tuned: await run("tuned"), ours: await run("ours") };
  };
  const series = (pool: Pool, figure: keyof Round): (() => Promise<number>) => {
    let index = 0;
    return async () => {
      const turn = turns[index] ?? (await runTurn());
      turns[index] = turn;
      index += 1;
      return turn[pool][figure];
    };
  };
  return (["elapsed time", "processor time of the OSDs"] as const).map((figure) => ({
    title: `${workload.title}, ${figure}`,
    unit: "s/GiB",
    reference: "the pool that was tuned by hand",
    // At least 0.95 times the throughput.
    aim: 1.05,
    ours: series("ours", figure),
    theirs: series("tuned", figure),
  }));
}

/** Lists every setting in which the two data pools, their profiles or their images differ. */
async function differences(cluster: LabCluster): Promise<string[]> {
  type Settings = Record<string, unknown>;
  const pools = await cluster.cephJson<Settings[]>("n1", "osd", "pool", "ls", "detail");
  const settingsOf = async (name: Pool): Promise<Settings> => {
    const pool = pools.find(({ pool_name }) => pool_name === `${name}.data`);
    const profile = String(pool?.erasure_code_profile);
    return {
      ...pool,
      ...(await cluster.cephJson<Settings>("n1", "osd", "erasure-code-profile", "get", profile)),
      ...JSON.parse(await cluster.lab.run("n1", ["rbd", "info", `${name}/disk`, "--format", "json"])),
    };
  };
  const [ours, tuned] = [await settingsOf("ours"), await settingsOf("tuned")];
  return Object.keys({ ...ours, ...tuned }).flatMap((key) => {
    const [own, reference] = [JSON.stringify(ours[key]), JSON.stringify(tuned[key])];
    return own === reference ? [] : [`${key} is ${own}, and ${reference} in the reference`];
  });
}

export const bench: Bench = {
  name: "erasure",
  about: "the throughput of an erasure-coded pool, against a pool that was tuned by hand",
  runs: 13,
  warmUps: 2,
  async open(say) {
    const lab = await Lab.up("bench-ec", { nodes: 1, expect: 3 });
    const cluster = new LabCluster(lab);
    try {
      await lab.run("n1", ["sh", "-ec", setUp], minutes(5));
      for (const line of await differences(cluster)) say(line);
    } catch (error) {
      await lab.down();
      throw error;
    }
    const comparisons = workloads.flatMap((workload) => comparisonsOf(cluster, workload));
    return { comparisons, dispose: () => lab.down() };
  },
};
