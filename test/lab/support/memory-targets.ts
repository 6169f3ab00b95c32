import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { labConfig } from "#scripts/lab/node-daemon.ts";
import type { Lab } from "./lab.ts";

type Counters = Record<string, { target_bytes?: number }>;

/** Until the result is disposed, lab daemons start without the lab's OSD target, which would win over any budget. */
export function useCephsOsdTarget(): Disposable {
  const directory = mkdtempSync("/var/tmp/microceph-memory-");
  const config = join(directory, "ceph.conf");
  writeFileSync(config, readFileSync(labConfig, "utf8").replace(/^osd memory target.*$/m, ""));
  process.env.MICROCEPH_LAB_CEPH_CONFIG = config;
  return {
    [Symbol.dispose]: () => {
      delete process.env.MICROCEPH_LAB_CEPH_CONFIG;
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/**
 * The memory target that a running daemon works with. For an OSD or a monitor it comes from the daemon's cache tuner,
 * which proves more than the value of the option would.
 */
export async function targetInEffect(
  lab: Lab,
  node: string,
  type: "osd" | "mon" | "mds",
  id: string,
): Promise<number> {
  const socket = `/proc/${lab.hosts.node(node).holder}/root${cephPaths(nodeStateDir).adminSocket(type, id)}`;
  if (type === "mds") {
    const reply = await askAdminSocket(socket, { prefix: "config get", var: "mds_cache_memory_limit" });
    return Number((reply as Record<string, string>).mds_cache_memory_limit);
  }
  const counters = (await askAdminSocket(socket, {
    prefix: "perf dump",
    counter: "target_bytes",
  })) as Counters;
  return Number(Object.values(counters).find((group) => group.target_bytes !== undefined)?.target_bytes);
}
