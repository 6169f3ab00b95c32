import { readFile } from "node:fs/promises";
import { type DaemonDeps, unitName } from "../../ceph/daemons/deps.ts";
import type { Handle } from "../../ids/ids.ts";

const programMs = 20_000;

export interface NfsProgram {
  /** `nfs-ganesha 4.3` */
  readonly installed: string;
  /** The running one was started before what is installed was put there. */
  readonly replaced: boolean;
}

/** What this node has of nfs-ganesha, and whether its gateway runs that; null where none runs, or it is not installed. */
export async function nfsProgram(
  deps: Pick<DaemonDeps, "run" | "runner">,
  handle: Handle,
): Promise<NfsProgram | null> {
  const pid = (await deps.runner.status(unitName("nfs", handle)))?.pid ?? null;
  if (pid === null) return null;
  const [version, maps] = await Promise.all([
    nfsVersion(deps),
    readFile(`/proc/${pid}/maps`, "utf8").catch(() => null),
  ]);
  if (version === null || maps === null) return null;
  return { installed: `nfs-ganesha ${version}`.trim(), replaced: runsReplacedFiles(maps) };
}

/** `4.3`, as the installed program says it; null where there is none. */
export async function nfsVersion(deps: Pick<DaemonDeps, "run">): Promise<string | null> {
  const said = await deps.run("ganesha.nfsd", ["-v"], { deadlineMs: programMs }).catch(() => null);
  return said === null ? null : (/\bV(\d\S*)/.exec(said.stdout)?.[1] ?? "");
}

/** Whether a process has loaded a file of ganesha's, or of Ceph's libraries, that is gone (proc(5)). */
export function runsReplacedFiles(maps: string): boolean {
  return /\/(?:ganesha\.nfsd|lib(?:ganesha|fsal|ntirpc|ceph|rados)[^/\n]*) \(deleted\)$/m.test(maps);
}
