// What encryption costs, and what clients get of Ceph while microcephd runs, is frozen or is killed. The reference is an
// unencrypted Ceph cluster that was made by hand on another host.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "./bench.ts";
import { reference, sharedConf, tunedConf } from "./ceph/hosts.ts";

const byHand = join(nodeStateDir, "by-hand");
const confs = { n1: join(nodeStateDir, "conf", "ceph.conf"), n2: join(byHand, "ceph.conf") };
type Host = keyof typeof confs;

/** On both sides. No placement group splits while clients are measured. */
const forClients = `ceph osd pool set noautoscale
ceph osd pool create data 8
rbd pool init data
rbd create data/soak --size 16M`;
const s3User =
  "radosgw-admin user create --uid bench --display-name bench --access-key access --secret-key secret";

const transferredGib = 0.25;
const transfers = {
  write: "rados -p data bench 300 write -b 4M -t 4 --max-objects 64 --no-cleanup",
  read: "rados -p data bench 300 seq -t 4 --no-verify",
};

/** User and system time of a process: fields 14 and 15 of proc_pid_stat(5), in hundredths of a second. */
function processorSeconds(pid: number): number {
  const fields = (readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1] ?? "").split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

export const bench: Bench = {
  name: "throughput",
  about: "the cost of encryption; RADOS, RBD and S3 with the daemon running, stopped and killed",
  runs: 9,
  warmUps: 1,
  async open() {
    process.env.MICROCEPH_LAB_CEPH_CONFIG = sharedConf;
    const lab = await Lab.up("bench-io", { nodes: 2, bare: true, expect: 3 });
    const run = (host: Host, ...command: string[]): Promise<string> =>
      lab.run(host, ["env", `CEPH_CONF=${confs[host]}`, ...command], minutes(5));
    const onBoth = (lines: string) =>
      Promise.all([run("n1", "sh", "-ec", lines), run("n2", "sh", "-ec", lines)]);
    try {
      await lab.start("n1");
      const { ip } = await lab.node("n2");
      await run("n2", "sh", join(reference, "one-node-tuned.sh"), byHand, ip, sharedConf, tunedConf);
      await run("n1", "sh", "-ec", "microceph cluster bootstrap; microceph disk add loop,4G,3");
      await onBoth(forClients);
      await Promise.all([
        run("n1", "microceph", "enable", "rgw"),
        run("n2", "sh", join(reference, "gateway.sh"), byHand),
      ]);
      await onBoth(s3User);
    } catch (error) {
      await lab.down();
      throw error;
    }

    const client = join(import.meta.dirname, "ceph", "write-and-read.py");
    const measure = async (host: Host, kind: string): Promise<number> =>
      Number(await run(host, "python3", "-B", client, kind, "127.0.0.1", "access", "secret"));
    /** The processor seconds that the OSDs and the client spend on each GiB. Other load on the machine barely changes it. */
    const cost = async (host: Host, operation: "write" | "read"): Promise<number> => {
      const osdSeconds = (): number =>
        [...new LabCluster(lab).daemons(host)]
          .filter(([name]) => name.startsWith("osd."))
          .reduce((sum, [, pid]) => sum + processorSeconds(pid), 0);
      if (operation === "read") await run(host, "sh", "-ec", transfers.write);
      const before = osdSeconds();
      const times = await run(host, "sh", "-ec", `${transfers[operation]} >/dev/null; times`);
      const spent = osdSeconds() - before;
      await run(host, "rados", "-p", "data", "cleanup");
      const client = [...times.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
        (sum, [, wholeMinutes, seconds]) => sum + 60 * Number(wholeMinutes) + Number(seconds),
        0,
      );
      return (spent + client) / transferredGib;
    };
    const costs = (["write", "read"] as const).map(
      (operation): Comparison => ({
        title: `encrypted ${operation}, processor time`,
        unit: "s/GiB",
        reference: "the unencrypted cluster made by hand",
        ours: () => cost("n1", operation),
        theirs: () => cost("n2", operation),
      }),
    );

    let unencrypted: Promise<unknown> | undefined;
    let killed: Promise<unknown> | undefined;
    const states = {
      running: async () => {
        await lab.resume("n1");
        // From here on, microcephd is the only difference between the two clusters.
        unencrypted ??= run("n1", "microceph", "cluster", "encryption", "set", "off");
        await unencrypted;
      },
      stopped: () => lab.pause("n1"),
      killed: () => (killed ??= lab.kill("n1", "daemon")),
    };
    const comparisons = Object.entries(states).flatMap(([state, enter]) =>
      ["rados", "rbd", "s3"].map(
        (kind): Comparison => ({
          title: `${kind}, daemon ${state}`,
          unit: "MB/s",
          reference: "the cluster made by hand",
          ours: () => enter().then(() => measure("n1", kind)),
          theirs: async () => {
            // The hosts share their processors.
            if (killed === undefined) await lab.pause("n1");
            return measure("n2", kind);
          },
        }),
      ),
    );
    return { comparisons: [...costs, ...comparisons], dispose: async () => void (await lab.down()) };
  },
};
