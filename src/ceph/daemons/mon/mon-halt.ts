import { join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { exists } from "#files/exists.ts";
import { mayRun, say } from "#health/text.ts";
import type { Handle } from "#ids/ids.ts";
import type { CephPaths } from "../../config/ceph-paths.ts";

/**
 * The path of the file that keeps the monitor from starting. The file is in the directory of the monitor's store, so it
 * disappears when the store is rebuilt.
 */
export function haltFile(paths: CephPaths, handle: Handle): string {
  return join(paths.dataDir("mon", handle), "halted.json");
}

/** Throws NOT_READY if the monitor must stay stopped, because its host was rolled back to a snapshot. */
export async function assertNotHalted(paths: CephPaths, handle: Handle): Promise<void> {
  if (!(await exists(haltFile(paths, handle)))) return;
  throw new MicrocephError(
    "NOT_READY",
    `the monitor ${handle} stays stopped, because its host was rolled back to a snapshot`,
    {
      hint: say`${mayRun("recoverRollback")}`,
    },
  );
}
