import { join } from "node:path";
import { type DaemonDeps, unitName } from "../../ceph/daemons/deps.ts";
import { readTail } from "../../files/tail.ts";
import type { Handle } from "../../ids/ids.ts";
import { keptNfs } from "./ganesha.ts";

const logBytes = 256 * 1024;
/** What ganesha says before it reads its exports: at its start, and when it is told to. */
const readings = ["nfs-ganesha Starting", "Received SIGHUP"];

/**
 * Exports that the running gateway of this node could not mount when it last read them. It then serves without them,
 * never tries again, and says so in its log alone.
 */
export async function missingExports(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  handle: Handle,
): Promise<string[]> {
  const unit = unitName("nfs", handle);
  const log = (await readTail(join(deps.paths.supervisors, unit, "log"), logBytes)) ?? "";
  const since = log.slice(Math.max(0, ...readings.map((words) => log.lastIndexOf(words))));
  const complaint = "Could not create export for (";
  if (!since.includes(complaint)) return [];
  const exports = (await keptNfs(deps, handle))?.exports ?? [];
  return exports
    .map(({ pseudo }) => pseudo)
    .filter((pseudo) => since.includes(`${complaint}${pseudo}) to (`));
}
