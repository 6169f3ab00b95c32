// The bundled Ceph runtime against the same Debian packages installed in the usual way.
import { join } from "node:path";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { packagedDaemon } from "#test/lab/support/packaged-daemon.ts";
import type { Bench, Comparison } from "./bench.ts";
import { sharedConf } from "./ceph/hosts.ts";

const setUp = `microceph cluster bootstrap
microceph disk add loop,4G,3
ceph osd pool set noautoscale
ceph osd pool create data 8
rbd pool init data
rbd create data/soak --size 16M
microceph enable rgw
radosgw-admin user create --uid bench --display-name bench --access-key access --secret-key secret`;

export const bench: Bench = {
  name: "runtime",
  about: "RADOS, RBD and S3 on the bundled runtime, against the distribution's binaries",
  runs: 9,
  warmUps: 1,
  async open() {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = sharedConf;
    const bundledDaemon = await packagedDaemon();
    const bundled = await Lab.up("bench-bundled", { nodes: 1, bare: true });
    const distribution = await Lab.up("bench-distro", { nodes: 1, bare: true });
    const dispose = async (): Promise<void> =>
      void (await Promise.all([bundled.down(), distribution.down()]));
    try {
      await distribution.start("n1");
      process.env.MICROCEPH_LAB_DAEMON = bundledDaemon;
      await bundled.start("n1");
      for (const lab of [bundled, distribution]) await lab.run("n1", ["sh", "-ec", setUp], minutes(5));
    } catch (error) {
      await dispose();
      throw error;
    } finally {
      delete process.env.MICROCEPH_LAB_DAEMON;
    }
    const client = join(import.meta.dirname, "ceph", "write-and-read.py");
    const measure = async (lab: Lab, kind: string): Promise<number> =>
      Number(
        await lab.run("n1", ["python3", "-B", client, kind, "127.0.0.1", "access", "secret"], minutes(5)),
      );
    const comparisons = ["rados", "rbd", "s3"].map(
      (kind): Comparison => ({
        title: kind,
        unit: "MB/s",
        reference: "the distribution's binaries",
        ours: () => measure(bundled, kind),
        theirs: () => measure(distribution, kind),
      }),
    );
    return { comparisons, dispose };
  },
};
