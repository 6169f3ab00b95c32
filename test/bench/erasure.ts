// The speed of a pool from `pool create --erasure`, against a pool on the same OSDs that was tuned by hand to the
// recommendations in Ceph 20's manual.
import { minutes } from "../lab/support/cluster.ts";
import { Lab } from "../lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";

const setUp = `microceph cluster bootstrap
microceph disk add loop,4G,4
ceph osd pool set noautoscale
microceph pool create ours --erasure 2+2 --pg-num 16

ceph osd erasure-code-profile set tuned plugin=isa technique=reed_sol_van k=2 m=2 stripe_unit=16K crush-failure-domain=osd
ceph osd pool create tuned.data 16 16 erasure tuned
ceph osd pool set tuned.data allow_ec_overwrites true
ceph osd pool set tuned.data allow_ec_optimizations true
ceph osd pool application enable tuned.data rbd
ceph osd pool create tuned 8
rbd pool init tuned

rbd create ours/disk --size 128M
rbd create tuned/disk --size 128M --data-pool tuned.data`;

/** The first workload fills the image that the others use. */
const workloads = {
  "sequential writes of 4 MiB": "--io-type write --io-size 4M --io-threads 4 --io-total 128M",
  "sequential reads of 4 MiB": "--io-type read --io-size 4M --io-threads 4 --io-total 512M",
  "random writes of 16 KiB": "--io-type write --io-size 16K --io-pattern rand --io-total 8M",
  "random reads of 16 KiB": "--io-type read --io-size 16K --io-pattern rand --io-total 48M",
};

export const bench: Bench = {
  name: "erasure",
  about: "the throughput of an erasure-coded pool, against a pool that was tuned by hand",
  runs: 9,
  warmUps: 1,
  async open() {
    const lab = await Lab.up("bench-ec", { nodes: 1, expect: 3 });
    try {
      await lab.run("n1", ["sh", "-ec", setUp], minutes(5));
    } catch (error) {
      await lab.down();
      throw error;
    }
    const secondsPerGib = async (pool: string, options: string): Promise<number> => {
      const output = await lab.run(
        "n1",
        ["rbd", "bench", `${pool}/disk`, "--rbd-cache=false", ...options.split(" ")],
        minutes(5),
      );
      const [, operations] = /^elapsed:.* ops\/sec: *([\d.]+)/m.exec(output) ?? [];
      if (operations === undefined) throw new Error(`rbd bench printed no result: ${output}`);
      return 2 ** 30 / (Number(operations) * (options.includes("16K") ? 2 ** 14 : 2 ** 22));
    };
    const comparisons = Object.entries(workloads).map(
      ([title, options]): Comparison => ({
        title,
        unit: "s/GiB",
        reference: "the pool that was tuned by hand",
        // At least 0.95 times the throughput.
        aim: 1.05,
        ours: () => secondsPerGib("ours", options),
        theirs: () => secondsPerGib("tuned", options),
      }),
    );
    return { comparisons, dispose: () => lab.down() };
  },
};
