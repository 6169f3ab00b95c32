import { mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { LabCluster } from "./cluster.ts";
import { configWithDefaultTimers } from "./default-timers.ts";
import { trio } from "./healthy-trio.ts";
import { Lab } from "./lab.ts";
import { addUser, SmbClient } from "./smb-client.ts";

export interface RestingCluster {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly smb: SmbClient;
  /** Runs a command in an SMB connection that stays open. */
  readonly session: (command: string) => Promise<string>;
  /** For each host, its data disk's path and the directories of both its disks in sysfs. */
  readonly disks: readonly {
    readonly node: string;
    readonly path: string;
    readonly data: string;
    readonly system: string;
  }[];
}

/** Three hosts with Ceph's default timers and the real policy delays, the share `photos`, the page and an SMB client. */
export async function restingCluster(purpose: string, stack: AsyncDisposableStack): Promise<RestingCluster> {
  const directory = stack.use(mkdtempDisposableSync(join(tmpdir(), "resting-")));
  process.env.MICROCEPH_LAB_CEPH_CONFIG = await configWithDefaultTimers(directory.path);
  const lab = stack.adopt(await Lab.up(purpose, { nodes: 3, faultyDisks: true }), (one) => one.down());
  const cluster = new LabCluster(lab);
  const disks: RestingCluster["disks"][number][] = [];
  await cluster.formedWithDisks(trio, async (node) => {
    const [path = ""] = await lab.disk(node, "2G");
    const number = (await lab.run(node, ["mountpoint", "-d", "/var/lib/microceph"])).trim();
    disks.push({ node, path, data: `/sys/block/${basename(path)}`, system: `/sys/dev/block/${number}` });
    return [path];
  });
  await cluster.healthy("n1");
  const address = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
  await addUser(lab, "n1", "alice");
  await cluster.run("n1", "share", "create", "photos", "--vip", `${address}/24`);
  await cluster.run("n1", "ui");
  const smb = new SmbClient(lab, "n1", address);
  await smb.write("alice", "photos", "note", "first");
  const session = await smb.connect("alice", "photos");
  await session("ls");
  return { lab, cluster, smb, session, disks };
}

/** Returns the tick of a host's manager in seconds. It asks the admin socket, so the monitors log nothing. */
export async function managerTick(lab: Lab, node: string): Promise<number> {
  const socket = `/var/lib/microceph/run/ceph-mgr.${node}.asok`;
  const answer = await lab.run(node, ["ceph", "daemon", socket, "config", "get", "mgr_tick_period"]);
  return Number(JSON.parse(answer).mgr_tick_period);
}

/** The fields are described in the kernel's Documentation/block/stat.rst. */
export function blockCounters(directory: string): { requests: number; bytes: number; flushes: number } {
  const fields = readFileSync(join(directory, "stat"), "utf8").trim().split(/\s+/).map(Number);
  const [reads = 0, , , , writes = 0, , sectors = 0] = fields;
  return { requests: reads + writes, bytes: sectors * 512, flushes: fields[15] ?? 0 };
}

/** Returns a function that tells for how many seconds the disk has had no request. Call it about once a second. */
export function restMeter(directory: string): () => number {
  let last = { requests: blockCounters(directory).requests, at: performance.now() };
  return () => {
    const { requests } = blockCounters(directory);
    if (requests !== last.requests) last = { requests, at: performance.now() };
    return (performance.now() - last.at) / 1000;
  };
}
