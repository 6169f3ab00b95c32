import { MicrocephError } from "#errors/microceph-error.ts";
import { clause, run, say } from "#health/text.ts";
import type { Fsid } from "#ids/ids.ts";
import type { JobTools } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { HasClocks } from "./member/member-roles.ts";

/**
 * How long a job that has not changed anything yet waits for Ceph's monitors. This is longer than a host takes
 * to boot.
 */
export const cephWaitTimeoutMs = 300_000;
const help = say`to see which nodes are offline, ${run("listNodes")}`;

/**
 * Makes a job wait until Ceph's monitors answer. Meanwhile, the job's progress text tells the operator what to check. A
 * job that has already stored progress waits without a time limit, so that it is not left half done. Any other job
 * throws CEPH_UNREACHABLE after `cephWaitTimeoutMs`.
 */
export async function untilCephAnswers(
  cluster: HasClocks & Pick<MemberContext, "whenCephAnswers">,
  { isResumed, report, signal }: Pick<JobTools, "report" | "signal"> & { readonly isResumed: boolean },
): Promise<void> {
  const isLate = after(cluster, cephWaitTimeoutMs);
  const onWait = (): void => {
    if (!isResumed && isLate()) {
      throw new MicrocephError("CEPH_UNREACHABLE", "Ceph's monitors do not answer, so nothing was changed", {
        hint: help,
      });
    }
    report(0, `waiting for Ceph's monitors; ${clause(help)}`);
  };
  await cluster.whenCephAnswers(onWait, signal);
}

/** Waits for the first monitor of a new cluster, and reports why it has not started. Throws CEPH_UNREACHABLE. */
export async function untilFirstMonitor(
  cluster: HasClocks & Pick<MemberContext, "voter" | "whenCephAnswers">,
  { report, signal }: Pick<JobTools, "report" | "signal">,
): Promise<Fsid> {
  const isLate = after(cluster, cephWaitTimeoutMs);
  const onWait = (): void => {
    const why = cluster.voter.quorumTroubles().at(-1);
    if (why !== undefined && isLate()) {
      throw new MicrocephError(
        "CEPH_UNREACHABLE",
        `Ceph's first monitor has not started, and the cluster keeps retrying; ${why}`,
      );
    }
    report(50, `starting Ceph's first monitor${why === undefined ? "" : `; ${why}`}`);
  };
  return cluster.whenCephAnswers(onWait, signal);
}

/** Returns a function that is true once `ms` milliseconds have passed since its first call. */
function after({ deps }: HasClocks, ms: number): () => boolean {
  let since: number | undefined;
  return () => {
    since ??= deps.steadyNow();
    return deps.steadyNow() - since >= ms;
  };
}
