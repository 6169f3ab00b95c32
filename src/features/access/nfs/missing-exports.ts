import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import type { Handle } from "#ids/ids.ts";
import { readStoredNfs } from "./ganesha.ts";
import { missingIn, readNfsLog } from "./ganesha-log.ts";

/** The exports that this node's gateway could not mount, or was not given for lack of a directory. A running ganesha never retries. */
export async function missingExports(
  deps: Pick<DaemonDeps, "paths" | "runner">,
  handle: Handle,
): Promise<string[]> {
  const { exports = [], unusable = [] } = (await readStoredNfs(deps, handle)) ?? {};
  const failed = new Set(missingIn(await readNfsLog(deps, handle), exports));
  return exports
    .filter(({ id, pseudo }) => unusable.includes(id) || failed.has(pseudo))
    .map(({ pseudo }) => pseudo);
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
