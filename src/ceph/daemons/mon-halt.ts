import { join } from "node:path";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { exists } from "../../files/exists.ts";
import type { Handle } from "../../ids/ids.ts";
import type { CephPaths } from "../config/ceph-paths.ts";

/** While this file exists, the monitor does not start. It is in the store's directory, so a rebuilt monitor has none. */
export function haltFile(paths: CephPaths, handle: Handle): string {
  return join(paths.dataDir("mon", handle), "halted.json");
}

/** Throws NOT_READY if the monitor was halted. */
export async function assertNotHalted(paths: CephPaths, handle: Handle): Promise<void> {
  if (!(await exists(haltFile(paths, handle)))) return;
  throw new MicrocephError(
    "NOT_READY",
    `the monitor ${handle} stays stopped, because its host was rolled back to a snapshot`,
    {
      hint: "Run `microceph cluster recover --rolled-back`.",
    },
  );
}
