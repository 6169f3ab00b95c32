import { readdir, readlink, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { unitNames } from "#ceph/runner/unit-directory.ts";
import { readFileIfPresent } from "#files/atomic-file.ts";
import { ifProcessVisible } from "#process/process-status.ts";
import { activeRuntime, packagedRuntime, runtimeFor, runtimesDirectory } from "#process/runtime.ts";

/** Matches the directory name of a Ceph runtime. The suffix `.deleted` marks a runtime that is being deleted. */
const runtimeName = /^\d+-[0-9a-f]{7}(\.deleted)?$/;

/**
 * Deletes the Ceph runtimes that earlier packages installed and that are no longer used. A runtime is still used if a
 * running process was started from it, or if a supervisor would restart a daemon from it.
 * @returns the deleted directories
 */
export async function removeUnusedRuntimes(
  supervisors: string,
  directory = runtimesDirectory,
): Promise<string[]> {
  const names = (await readdir(directory).catch(() => [])).filter((name) => runtimeName.test(name));
  // Look up the installed package's runtime only after listing the directory. This order protects a runtime that a
  // package upgrade is installing right now: either the listing does not include it yet, or this lookup already returns
  // it. In both cases it is not deleted.
  const packaged = packagedRuntime();
  if (packaged === null) return [];
  const candidates = names
    .map((name) => join(directory, name))
    .filter((runtime) => ![packaged.prefix, activeRuntime(), runtimeFor("etcd")].includes(runtime));
  if (candidates.length === 0) return [];
  const references = [...(await runScripts(supervisors)), ...(await runningExecutables())];
  const unused = candidates.filter((runtime) => !references.some((text) => text.includes(`${runtime}/`)));
  for (const runtime of unused) {
    // The rename ensures that a half-deleted runtime is never mistaken for a complete one.
    const doomed = `${runtime.replace(/\.deleted$/, "")}.deleted`;
    if (doomed !== runtime) {
      await rm(doomed, { recursive: true, force: true });
      await rename(runtime, doomed);
    }
    await rm(doomed, { recursive: true, force: true });
  }
  return unused;
}

async function runScripts(supervisors: string): Promise<string[]> {
  const units = await unitNames(supervisors);
  return Promise.all(
    units.map(async (unit) => (await readFileIfPresent(join(supervisors, unit, "run.sh"))) ?? ""),
  );
}

async function runningExecutables(): Promise<string[]> {
  const pids = (await readdir("/proc")).filter((name) => /^\d+$/.test(name));
  return Promise.all(pids.map(async (pid) => (await ifProcessVisible(readlink(`/proc/${pid}/exe`))) ?? ""));
}
