import { MicrocephError } from "../errors/microceph-error.ts";
import type { Fsid } from "../ids/ids.ts";
import type { JobTools } from "./jobs.ts";
import type { MemberContext } from "./member/member-context.ts";
import type { HasClocks } from "./member/member-roles.ts";

/** Milliseconds that a job waits for Ceph's monitors before it has done anything: longer than hosts take to start. */
export const cephWaitTimeoutMs = 300_000;
const help = "to see which nodes are offline, run: microceph mesh status";

/**
 * For a job that needs Ceph. What was begun is completed however long Ceph stays away; before that the job says what
 * helps, and does not wait without end. Throws CEPH_UNREACHABLE.
 */
export async function untilCephAnswers(
  cluster: HasClocks & Pick<MemberContext, "whenCephAnswers">,
  { memory, report, signal }: Pick<JobTools, "memory" | "report" | "signal">,
): Promise<void> {
  const isLate = after(cluster, cephWaitTimeoutMs);
  const onWait = (): void => {
    if (memory === null && isLate()) {
      throw new MicrocephError(
        "CEPH_UNREACHABLE",
        `Ceph's monitors do not answer, so nothing was changed; ${help}`,
      );
    }
    report(0, `waiting for Ceph's monitors; ${help}`);
  };
  await cluster.whenCephAnswers(onWait, signal);
}

/** For a new cluster: says what keeps its first monitor from starting. Throws CEPH_UNREACHABLE. */
export async function untilFirstMonitor(
  cluster: HasClocks & Pick<MemberContext, "voter" | "whenCephAnswers">,
  { report, signal }: Pick<JobTools, "report" | "signal">,
): Promise<Fsid> {
  const isLate = after(cluster, cephWaitTimeoutMs);
  const onWait = (): void => {
    const why = (cluster.voter.reasons().get("seats") ?? []).findLast((one) =>
      one.startsWith("not done yet"),
    );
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

/** Whether so much time has passed since the first look. */
function after({ deps }: HasClocks, ms: number): () => boolean {
  let since: number | undefined;
  return () => {
    since ??= deps.steadyNow();
    return deps.steadyNow() - since >= ms;
  };
}
