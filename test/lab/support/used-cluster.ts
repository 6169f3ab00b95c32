import type { CephQuery } from "./ceph-connection.ts";
import { type BackgroundWriter, CheckedData, type MonitorCommand, monitorCommands } from "./checked-data.ts";
import { defaultRuleOf, LabCluster, minutes } from "./cluster.ts";
import { Lab } from "./lab.ts";

export interface UsedDisk {
  /** The size in MiB, at least 512. */
  readonly mib: number;
  readonly deviceClass: "hdd" | "ssd";
}

export interface UsedOsd extends UsedDisk {
  readonly id: number;
  readonly host: string;
  readonly path: string;
}

export interface OsdFill {
  readonly id: number;
  readonly sizeBytes: number;
  readonly usedBytes: number;
  readonly ratio: number;
}

export interface UsedClusterOptions {
  /** The disks of n1, n2 and so on. At least three hosts need an `ssd`. */
  readonly disks?: Readonly<Record<string, readonly UsedDisk[]>>;
  /** The share of the raw capacity to fill (default: 0.6). */
  readonly fill?: number;
  /** The node on which the clients run (default: n1). */
  readonly client?: string;
}

const hdd = (mib: number): UsedDisk => ({ mib, deviceClass: "hdd" });
const ssd = (mib: number): UsedDisk => ({ mib, deviceClass: "ssd" });

/** Only n1 has enough free space to lose a disk. */
const defaultDisks = {
  n1: [hdd(640), hdd(512), ssd(512)],
  n2: [hdd(1024), ssd(512)],
  n3: [hdd(896), ssd(512)],
};

/** `share` is the pool's part of the raw data. `shards` is the number of OSDs over which one copy is split. */
const pools = [
  { name: "fast", pgNum: 16, share: 0.04, shards: 1, type: "replicated", rule: "operator_ssd" },
  { name: "data", pgNum: 64, share: 0.71, shards: 1, type: "replicated", rule: "microceph_auto_host" },
  { name: "coded", pgNum: 16, share: 0.25, shards: 2, type: "erasure", rule: undefined },
] as const;
/** Each pool stores three replicas or three chunks. */
const poolSize = 3;
/** Filling stops before any OSD passes this ratio, so the cluster starts well below Ceph's nearfull ratio. */
const fullestAtStart = 0.78;

interface OsdDf {
  readonly nodes: readonly { readonly id: number; readonly kb: number; readonly kb_used: number }[];
}

function fillsIn({ nodes }: OsdDf): OsdFill[] {
  return nodes
    .map(({ id, kb, kb_used }) => ({
      id,
      sizeBytes: kb * 1024,
      usedBytes: kb_used * 1024,
      ratio: kb === 0 ? 0 : kb_used / kb,
    }))
    .sort((a, b) => a.id - b.id);
}

/** Like `UsedCluster.usage`, for use in `waitForCeph`. */
export async function usageOf(query: CephQuery): Promise<OsdFill[]> {
  return fillsIn(await query<OsdDf>("osd", "df"));
}

/**
 * A cluster that is in use: hosts of different sizes, two device classes, a replicated pool (`data`), a 2+1
 * erasure-coded pool (`coded`), a pool on an operator's own rule (`fast`), and data that can be verified.
 * Ceph's full ratios, balancer and autoscaler keep their defaults.
 */
export class UsedCluster {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  /** The OSDs that the cluster started with. Their IDs count from 1, in the order of the `disks` option. */
  readonly osds: UsedOsd[] = [];
  readonly #client: string;
  readonly #data: CheckedData;

  private constructor(lab: Lab, client: string) {
    this.lab = lab;
    this.cluster = new LabCluster(lab);
    this.#client = client;
    this.#data = new CheckedData(lab, client);
  }

  static async up(purpose: string, options: UsedClusterOptions = {}): Promise<UsedCluster> {
    const { disks = defaultDisks, fill = 0.6, client = "n1" } = options;
    const used = new UsedCluster(await Lab.up(purpose, { nodes: Object.keys(disks).length }), client);
    try {
      await used.#addDisks(disks);
      await used.#createPools();
      await used.#fill(fill);
      return used;
    } catch (error) {
      await used.down();
      throw error;
    }
  }

  down(): Promise<void> {
    return this.lab.down();
  }

  /** Adds verifiable data to a pool. Returns the bytes that were acknowledged before the pool became full. */
  write(pool: string, bytes: number): Promise<number> {
    return this.#data.write(pool, bytes);
  }

  /** Reads all data back, and throws if an object is missing or has the wrong content. */
  verify(): Promise<void> {
    return this.#data.verify();
  }

  startWriter(names: readonly string[] = pools.map(({ name }) => name)): Promise<BackgroundWriter> {
    return this.#data.startWriter(names);
  }

  /** Runs Ceph commands in order over one connection, and returns their JSON results. */
  commands(...requests: MonitorCommand[]): Promise<unknown[]> {
    return monitorCommands(this.lab, this.#client, requests);
  }

  async usage(): Promise<OsdFill[]> {
    const [report] = await this.commands({ prefix: "osd df" });
    return fillsIn(report as OsdDf);
  }

  /** Disks are added one at a time, so OSD IDs and therefore CRUSH's placement are the same in every run. */
  async #addDisks(disks: Readonly<Record<string, readonly UsedDisk[]>>): Promise<void> {
    await this.cluster.formed(Object.keys(disks));
    for (const [host, ofHost] of Object.entries(disks)) {
      await this.cluster.run(host, "waitready", "--timeout", "180");
      for (const disk of ofHost) {
        const [path = ""] = await this.lab.disk(host, `${disk.mib}M`);
        await this.cluster.run(host, "disk", "add", path);
        this.osds.push({ ...disk, id: this.osds.length + 1, host, path });
      }
    }
    await this.cluster.seated(this.#client, 3);
    await this.cluster.waitForCeph(
      this.#client,
      "the host rule and the manager's pool",
      async (query, note) => {
        const existing = await query<string[]>("osd", "pool", "ls");
        const rule = await defaultRuleOf(query);
        note({ existing, rule });
        return rule.name === "microceph_auto_host" && existing.includes(".mgr");
      },
      { ...minutes(3), everyMs: 1000 },
    );
  }

  async #createPools(): Promise<void> {
    const idsOf = (osds: readonly UsedOsd[]): string[] => osds.map(({ id }) => String(id));
    await this.commands(
      { prefix: "osd crush rm-device-class", ids: idsOf(this.osds) },
      ...["hdd", "ssd"].map((name) => ({
        prefix: "osd crush set-device-class",
        class: name,
        ids: idsOf(this.osds.filter(({ deviceClass }) => deviceClass === name)),
      })),
      {
        prefix: "osd crush rule create-replicated",
        name: "operator_ssd",
        root: "default",
        type: "host",
        class: "ssd",
      },
      {
        prefix: "osd erasure-code-profile set",
        name: "two_plus_one",
        profile: ["k=2", "m=1", "crush-failure-domain=host"],
      },
      ...pools.flatMap(({ name, pgNum, type, rule }) => [
        {
          prefix: "osd pool create",
          pool: name,
          pg_num: pgNum,
          pgp_num: pgNum,
          pg_num_min: pgNum,
          pool_type: type,
          ...(type === "erasure" ? { erasure_code_profile: "two_plus_one" } : { rule, size: poolSize }),
        },
        { prefix: "osd pool application enable", pool: name, app: "test" },
      ]),
    );
    await this.cluster.waitForCeph(
      this.#client,
      "all placement groups to be active and clean",
      async (query, note) => {
        type Status = { pgmap: { pgs_by_state: { state_name: string; count: number }[] } };
        const states = (await query<Status>("status")).pgmap.pgs_by_state;
        note(states);
        const clean = states.find(({ state_name }) => state_name === "active+clean")?.count ?? 0;
        return clean > pools.reduce((sum, { pgNum }) => sum + pgNum, 0);
      },
      { ...minutes(3), everyMs: 1000 },
    );
  }

  async #fill(ratio: number): Promise<void> {
    const before = await this.usage();
    const shares = await this.#rawShares();
    const rawBytes = Math.min(
      before.reduce((sum, { sizeBytes, usedBytes }) => sum + ratio * sizeBytes - usedBytes, 0),
      ...before.map(
        ({ id, sizeBytes, usedBytes }) => (fullestAtStart * sizeBytes - usedBytes) / (shares.get(id) ?? 0),
      ),
    );
    if (rawBytes <= 0) return;
    await Promise.all(
      pools.map(({ name, share, shards }) => this.write(name, (rawBytes * share * shards) / poolSize)),
    );
    const total = (osds: readonly OsdFill[]): number =>
      osds.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
    await this.cluster.waitForCeph(
      this.#client,
      "the OSDs to report the new data",
      async (query) => total(await usageOf(query)) >= total(before) + 0.99 * rawBytes,
      { ...minutes(1), everyMs: 1000 },
    );
    await this.cluster.healthy(this.#client);
  }

  /** The part of all raw data that each OSD will receive, by OSD ID. */
  async #rawShares(): Promise<Map<number, number>> {
    const listings = await this.commands(
      ...pools.map(({ name }) => ({ prefix: "pg ls-by-pool", poolstr: name })),
    );
    const shares = new Map<number, number>();
    for (const [index, { pgNum, share }] of pools.entries()) {
      const { pg_stats } = listings[index] as { pg_stats: { up: number[] }[] };
      for (const osd of pg_stats.flatMap(({ up }) => up)) {
        shares.set(osd, (shares.get(osd) ?? 0) + share / (pgNum * poolSize));
      }
    }
    return shares;
  }
}
