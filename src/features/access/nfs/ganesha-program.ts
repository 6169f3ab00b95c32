import { readFile } from "node:fs/promises";
import { type DaemonDeps, daemonPid } from "#ceph/daemons/deps.ts";
import type { Handle } from "#ids/ids.ts";
import { ifProcessVisible } from "#process/process-status.ts";
import { inRuntimeOf } from "#process/runtime.ts";

const programTimeoutMs = 20_000;

export interface NfsProgram {
  /** For example `nfs-ganesha 4.3`. */
  readonly installed: string;
  /** True if the running gateway was started before the installed files were installed. */
  readonly replaced: boolean;
}

/**
 * The installed version of nfs-ganesha, and whether this node's gateway runs it; null if no gateway runs or ganesha is
 * not installed.
 */
export async function nfsProgram(
  deps: Pick<DaemonDeps, "run" | "runner">,
  handle: Handle,
): Promise<NfsProgram | null> {
  const pid = await daemonPid(deps, "nfs", handle);
  if (pid === null) return null;
  const [version, maps] = await Promise.all([
    nfsVersion(deps),
    readFile(`/proc/${pid}/maps`, "utf8").catch(() => null),
  ]);
  if (version === null || maps === null) return null;
  return { installed: `nfs-ganesha ${version}`.trim(), replaced: runsReplacedFiles(maps) };
}

/** The version that the installed ganesha reports, such as `4.3`; null if ganesha is not installed. */
async function nfsVersion(deps: Pick<DaemonDeps, "run">): Promise<string | null> {
  const result = await deps
    .run("ganesha.nfsd", ["-v"], { deadlineMs: programTimeoutMs, ...inRuntimeOf("nfs") })
    .catch(() => null);
  return result === null ? null : (/\bV(\d\S*)/.exec(result.stdout)?.[1] ?? "");
}

/** The first number of the installed ganesha's version; 0 if it is unknown. */
export async function nfsMajor(deps: Pick<DaemonDeps, "run">): Promise<number> {
  return Number.parseInt((await nfsVersion(deps)) ?? "", 10) || 0;
}

/** Whether the memory maps of a process (proc(5)) list a deleted file of ganesha or of Ceph's libraries. */
export function runsReplacedFiles(maps: string): boolean {
  return /\/(?:ganesha\.nfsd|lib(?:ganesha|fsal|ntirpc|ceph|rados)[^/\n]*) \(deleted\)$/m.test(maps);
}

/** Without that module, ganesha still answers, but exports nothing. */
export async function hasLoadedCephModule(
  deps: Pick<DaemonDeps, "runner">,
  handle: Handle,
): Promise<boolean> {
  const pid = await daemonPid(deps, "nfs", handle);
  const maps = pid === null ? undefined : await ifProcessVisible(readFile(`/proc/${pid}/maps`, "utf8"));
  return maps?.includes("/libfsalceph") === true;
}
