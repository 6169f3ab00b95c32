import { join } from "node:path";
import { existsNow } from "#files/exists.ts";

/** The directory through which microcephd and the package's script `host-task` communicate. */
export function hostTaskDirectory(stateDir: string): string {
  return join(stateDir, "host-task");
}

/**
 * Whether an update may still return this host to its previous package. Meanwhile nothing may take effect that the
 * previous package could not undo: no other runtime, and no newer format.
 */
export function isPackageOnTrial(stateDir: string): boolean {
  return existsNow(join(hostTaskDirectory(stateDir), "trial"));
}
