// How rolling restarts take turns without a quorum, when no permit can be granted.
import { MicrocephError } from "#errors/microceph-error.ts";
import { jobsOfMembers, type MemberJob } from "#features/cluster/jobs/member-jobs.ts";
import type { MemberWork } from "#node/define-job.ts";
import { presenceOf } from "#node/member/cluster-report.ts";
import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { isRollingRestart } from "./rolling-kinds.ts";

const pollIntervalMs = 2_000;
const awaitsTurn = "awaits-turn";
/** A member of 0.4.0 has no code for this step, and recognises a waiting job by this exact text. */
const waits = "other daemons are being restarted first";

/** The rolling restarts, and the names of the members that may have one. A member that has failed counts as down. */
async function poll(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<{ readonly running: MemberJob[]; readonly unknown: string[] }> {
  const { jobs, silent } = await jobsOfMembers(cluster, signal);
  const unknown = silent.filter(({ id }) => ["alive", "suspect"].includes(presenceOf(cluster, id)));
  return { running: jobs.filter(isRollingRestart), unknown: unknown.map(({ name }) => name) };
}

/** Names each member that runs a rolling restart, or that may run one. */
export async function polledRestarts(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<string[]> {
  const { running, unknown } = await poll(cluster, signal);
  return [
    ...running.map(({ on }) => `a rolling restart is already running on ${on}`),
    ...unknown.map((name) => `${name} does not answer, and may be running a rolling restart`),
  ];
}

/** Waits until no other job restarts daemons. Of several jobs that wait, the oldest continues. */
export async function untilPolledTurn(tools: MemberWork): Promise<void> {
  for (;;) {
    if (tools.isCancelled?.()) throw new MicrocephError("CANCELLED", "the restarts were cancelled");
    const { running, unknown } = await poll(tools.cluster, tools.signal);
    const own = running.find(({ id }) => id === tools.id);
    const isFirst = running.every((other) => other === own || (own !== undefined && givesWay(other, own)));
    if (isFirst && unknown.length === 0) return;
    tools.report(0, waits, awaitsTurn);
    await tools.daemon.events.next(tools.signal, pollIntervalMs);
  }
}

export function givesWay(
  other: Pick<MemberJob, "id" | "step" | "stepCode" | "createdAt">,
  to: Pick<MemberJob, "id" | "createdAt">,
): boolean {
  const order = (one: Pick<MemberJob, "id" | "createdAt">): string => `${one.createdAt} ${one.id}`;
  return (other.stepCode === awaitsTurn || other.step === waits) && order(other) > order(to);
}
