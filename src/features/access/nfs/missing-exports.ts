import type { DaemonDeps } from "../../../ceph/daemons/deps.ts";
import type { Handle } from "../../../ids/ids.ts";
import { readStoredNfs } from "./ganesha.ts";
import { hasExportFailure, missingIn, readNfsLog } from "./ganesha-log.ts";

/** The exports that this node's gateway could not mount when it last read them. A running ganesha never retries. */
export async function missingExports(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  handle: Handle,
): Promise<string[]> {
  const log = await readNfsLog(deps, handle);
  if (!hasExportFailure(log)) return [];
  return missingIn(log, (await readStoredNfs(deps, handle))?.exports ?? []);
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
