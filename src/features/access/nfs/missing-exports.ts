import { join } from "node:path";
import { type DaemonDeps, unitName } from "../../../ceph/daemons/deps.ts";
import { readTail } from "../../../files/tail.ts";
import type { Handle } from "../../../ids/ids.ts";
import { readStoredNfs } from "./ganesha.ts";

const logBytes = 256 * 1024;
/** What ganesha logs before it reads its exports, at its start and at a reload. */
const reloadMarkers = ["nfs-ganesha Starting", "Received SIGHUP"];

/**
 * The exports that this node's running gateway could not mount when it last read them. ganesha then serves without
 * them, never retries, and reports the failure only in its log.
 */
export async function missingExports(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  handle: Handle,
): Promise<string[]> {
  const unit = unitName("nfs", handle);
  const log = (await readTail(join(deps.paths.supervisors, unit, "log"), logBytes)) ?? "";
  const latestLog = log.slice(Math.max(0, ...reloadMarkers.map((marker) => log.lastIndexOf(marker))));
  const complaint = "Could not create export for (";
  if (!latestLog.includes(complaint)) return [];
  const exports = (await readStoredNfs(deps, handle))?.exports ?? [];
  return exports
    .map(({ pseudo }) => pseudo)
    .filter((pseudo) => latestLog.includes(`${complaint}${pseudo}) to (`));
}

/** The time that a retry gets to fail again. */
const retryMs = 5_000;

/** The log lists no missing export while a retry or a restart is under way. This list keeps the export meanwhile. */
export class MissingExports {
  /** Since when the log has not listed each export; null while it does. */
  readonly #unlistedSince = new Map<string, number | null>();

  /** `now` is in milliseconds of a monotonic clock. */
  note(listed: readonly string[], now: number): string[] {
    for (const [pseudo, since] of this.#unlistedSince) {
      if (listed.includes(pseudo)) continue;
      if (now - (since ?? now) >= retryMs) this.#unlistedSince.delete(pseudo);
      else this.#unlistedSince.set(pseudo, since ?? now);
    }
    for (const pseudo of listed) this.#unlistedSince.set(pseudo, null);
    return [...this.#unlistedSince.keys()];
  }
}
