import { readFile } from "node:fs/promises";
import { isAlive } from "./processes.ts";
import { UnitDirectory, unitNames } from "./unit-directory.ts";

/** A unit whose program runs as root although its spec names another user. */
export interface RootUnit {
  readonly unit: string;
  /**
   * Why the program could not switch to the unprivileged user. Null if the program has not been restarted since that
   * user was added to its spec.
   */
  readonly reason: string | null;
}

export async function unitsRunningAsRoot(supervisors: string): Promise<RootUnit[]> {
  const found: RootUnit[] = [];
  for (const unit of await unitNames(supervisors)) {
    const directory = new UnitDirectory(supervisors, unit);
    const child = await directory.child();
    if (child === undefined || !(await directory.spec())?.account || !(await isAlive(child))) continue;
    const status = await readFile(`/proc/${child.pid}/status`, "utf8").catch(() => "");
    // Ignore a process that is still in drop-privileges.sh, because that script runs as root for a moment.
    const isLaunching = /^Name:\t(?:sh|env|setpriv|unshare)$/m.test(status);
    if (/^Uid:\t0\t/m.test(status) && !isLaunching)
      found.push({ unit, reason: (await directory.rootReason()) ?? null });
  }
  return found;
}
