import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { S3User } from "#features/access/s3/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { daemonCost, processorSeconds, residentMB } from "#test/lab/support/daemon-cost.ts";
import { Lab } from "#test/lab/support/lab.ts";
import type { Bench, Comparison } from "../bench.ts";

export const kinds = ["share", "image", "bucket"] as const;
export type Kind = (typeof kinds)[number];

export const repository = "/mnt/usb/backup";
export const extentBytes = 4 * 2 ** 20;

/** The numbers of files, extents or objects, and how many bytes are written to each. */
export interface Items {
  readonly first: number;
  readonly end: number;
  readonly step?: number;
  readonly bytes: number;
}

export interface BackupCost {
  readonly seconds: number;
  /** Processor time of the daemon and of the programs that it starts: restic, our helper and `ceph-fuse`. */
  readonly backupProcessorSeconds: number;
  /** Processor time of the metadata server, the OSDs and the S3 gateway. */
  readonly cephProcessorSeconds: number;
  readonly daemonGrowthMB: number;
  /** The peak memory of the largest of our Python tasks and `ceph-fuse`. */
  readonly helperMB: number;
  readonly mdsRequests: number;
}

/** Fields 14 to 17 of proc_pid_stat(5), which include the children that have ended. */
function processorSecondsWithChildren(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /, "")
    .split(" ");
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100;
}

function residentMBIfRunning(pid: number): number {
  try {
    return residentMB(pid) || 0;
  } catch (error) {
    if (existsSync(`/proc/${pid}`)) throw error;
    return 0;
  }
}

/** One host with a share, an image and a bucket, and with a backup disk. */
export class BackupSources {
  readonly host: BackupHost;
  readonly #places: Readonly<Record<Kind, string>>;

  private constructor(host: BackupHost, places: Record<Kind, string>) {
    this.host = host;
    this.#places = places;
  }

  static async create(lab: Lab): Promise<BackupSources> {
    const host = new BackupHost(lab, "n1");
    await host.attachDisk("2G");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,3G,3; microceph enable rgw
      microceph share create photos; microceph pool create vms --pg-num 8; rbd create --size 4M vms/disk
      microceph backup target add usb ${repository}; microceph backup target set --every off --verify-every off`);
    await host.useCheapKey(repository);
    const { keys, endpoints } = await host.json<S3User>("s3 user add app");
    await host.sh("microceph s3 bucket create docs --owner app");
    const share = await host.sh("ceph fs subvolume getpath shares photos --group_name microceph-shares");
    const bucket = JSON.stringify({ bucket: "docs", endpoints, ...keys[0] });
    return new BackupSources(host, { share: share.trim(), image: "", bucket });
  }

  async write(kind: Kind, { first, end, step = 1, bytes }: Items): Promise<void> {
    const script = join(import.meta.dirname, "write-items.py");
    const numbers = [first, end, step, bytes].map(String);
    await this.host.lab.run(
      "n1",
      ["python3", "-B", script, kind, this.#places[kind], ...numbers],
      minutes(60),
    );
  }

  /** Later backups leave out all other sources. */
  async select(included: readonly Kind[]): Promise<void> {
    const others = [...kinds.filter((one) => !included.includes(one)), "fs"].map(
      (one) => `--exclude '${one}:*'`,
    );
    await this.host.sh(`microceph backup target set --exclude cluster ${others.join(" ")}`);
  }

  async backUp(): Promise<BackupCost> {
    const { lab } = this.host;
    const { pid } = daemonCost(lab, "n1");
    const servers = lab
      .processes("n1")
      .filter(({ args }) => /(?:ceph-mds|ceph-osd|radosgw)$/.test(args[0] ?? ""));
    const times = (): [number, number, number] => [
      performance.now() / 1000,
      processorSecondsWithChildren(pid),
      servers.reduce((sum, server) => sum + processorSeconds(server.pid), 0),
    ];
    const requests = await this.#mdsRequests();
    const memory = residentMB(pid);
    let peak = memory;
    let helperMB = 0;
    const timer = setInterval(() => {
      peak = Math.max(peak, residentMB(pid));
      for (const one of lab.processes("n1"))
        if (/^\S*(ceph-fuse|python).* (--client_fs|backup\.)/.test(one.args.join(" ")))
          helperMB = Math.max(helperMB, residentMBIfRunning(one.pid));
    }, 1000);
    const before = times();
    await lab.run("n1", ["microceph", "backup", "run"], minutes(60)).finally(() => clearInterval(timer));
    const after = times();
    return {
      seconds: after[0] - before[0],
      backupProcessorSeconds: after[1] - before[1],
      cephProcessorSeconds: after[2] - before[2],
      daemonGrowthMB: peak - memory,
      helperMB,
      mdsRequests: (await this.#mdsRequests()) - requests,
    };
  }

  async #mdsRequests(): Promise<number> {
    const counters = await this.host.sh("ceph tell mds.shares:0 perf dump mds_server");
    return JSON.parse(counters).mds_server.handle_client_request;
  }
}

/** A figure that has already been measured. */
export function figure(title: string, unit: string, value: number, absoluteAim?: number): Comparison {
  return {
    title,
    unit,
    reference: "",
    ours: async () => value,
    ...(absoluteAim !== undefined && { absoluteAim }),
  };
}

/** A benchmark whose figures all come from one series of backups. */
export function backupBench(
  name: string,
  about: string,
  measure: (sources: BackupSources) => Promise<Comparison[]>,
): Bench {
  return {
    name,
    about,
    runs: 1,
    warmUps: 0,
    async open() {
      const lab = await Lab.up("bench-bk", { nodes: 1 });
      try {
        return {
          comparisons: await measure(await BackupSources.create(lab)),
          dispose: () => lab.down(),
        };
      } catch (error) {
        await lab.down();
        throw error;
      }
    },
  };
}
