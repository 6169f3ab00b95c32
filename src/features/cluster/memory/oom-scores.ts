import { readFile, writeFile } from "node:fs/promises";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";

const highestScore = 1000;

/**
 * How much sooner than a monitor or an OSD the kernel kills a daemon. Each point counts like a thousandth of the host's
 * memory (proc_pid_oom_score_adj(5)). Scores are only ever raised, because lowering one needs a capability that
 * containers lack. A service that is not a Ceph client is too small for its death to help.
 */
export function oomPenalty(type: string, service: Pick<ServiceKind, "cephx"> | undefined): number {
  if (service !== undefined) return service.cephx === null ? 0 : 500;
  if (type === "mgr") return 250;
  return type === "mds" ? 100 : 0;
}

/**
 * Raises a daemon's OOM score above its supervisor's, because the supervisor must survive to restart the daemon. A score
 * that somebody has already changed is not overwritten.
 */
export async function raiseOomScore(
  { pid, supervisorPid }: Pick<UnitStatus, "pid" | "supervisorPid">,
  penalty: number,
): Promise<void> {
  if (penalty === 0 || pid === null || supervisorPid === null) return;
  try {
    const [inherited, current] = await Promise.all([readScore(supervisorPid), readScore(pid)]);
    const desired = Math.min(inherited + penalty, highestScore);
    if (current === inherited && current !== desired) await writeFile(scoreFile(pid), String(desired));
  } catch (error) {
    // The process may have exited since its status was read.
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "ENOENT" && code !== "ESRCH") throw error;
  }
}

function scoreFile(pid: number): string {
  return `/proc/${pid}/oom_score_adj`;
}

async function readScore(pid: number): Promise<number> {
  return Number(await readFile(scoreFile(pid), "utf8"));
}
