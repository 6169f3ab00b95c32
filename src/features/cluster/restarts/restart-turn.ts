import { MicrocephError } from "#errors/microceph-error.ts";
import { checkStop } from "#features/cluster/permits/facts.ts";
import { textOf } from "#features/cluster/permits/judge.ts";
import { canRecord, jobPermit, type Terms } from "#features/cluster/permits/permit.ts";
import type { Call } from "#node/call.ts";
import { DecisionWait } from "#node/decision-wait.ts";
import type { MemberWork } from "#node/define-job.ts";
import { catchUpWithLeader } from "#node/member/ask-leader.ts";
import { namesByHandle } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { isAnswerLost } from "#process/until-answered.ts";
import { polledRestarts, untilPolledTurn } from "./polled-turn.ts";

export { isRollingRestart, rollingKinds } from "./rolling-kinds.ts";

const scope = { kind: "series" } as const;
const deadlineMs = 10_000;

/** A forced restart works without a quorum, and does not wait for the job of a member that is offline. */
function termsOf(cluster: MemberContext, force: boolean): Terms | null {
  if (!canRecord(cluster) || (force && !cluster.quorum.report().ok)) return null;
  return force ? { accepts: "any" } : {};
}

/** Why no further rolling restart may begin; empty if one may. */
export async function runningRestarts(
  cluster: MemberContext,
  signal: AbortSignal,
  { force = false, acceptsStale = false } = {},
): Promise<string[]> {
  const terms = termsOf(cluster, force);
  if (terms === null) return polledRestarts(cluster, signal);
  // A request cannot wait for an election.
  await catchUpWithLeader(cluster, signal, 0).catch((error: unknown) => {
    if (!acceptsStale || !isAnswerLost(error)) throw error;
  });
  const { obstacles } = await checkStop(cluster, { ...terms, scope }, { deadlineMs, signal });
  return obstacles.map(({ text }) => text);
}

/** Throws UPGRADE_BLOCKED if a rolling restart is already running. */
export async function checkUpgrade({ cluster, signal }: Call, force: boolean): Promise<void> {
  // If the leader has just failed, the local journal suffices: the job waits for a permit from the next leader.
  const [running] = await runningRestarts(cluster, signal, { force, acceptsStale: true });
  if (running !== undefined) throw new MicrocephError("UPGRADE_BLOCKED", running);
}

/** Waits until no other job restarts daemons, and keeps the others waiting until this job ends. Throws like `holdTurn`. */
export async function untilTurn(tools: MemberWork, force = false): Promise<void> {
  if (termsOf(tools.cluster, force) === null) await untilPolledTurn(tools);
  await holdTurn(tools, force, 0);
  // Report a new step at once, so that other jobs no longer see this one as waiting.
  tools.report(0, "comparing the running and installed versions");
}

/**
 * Gets or confirms the permit for a rolling restart. A job that began before the cluster used permits thereby gets
 * one at its next step. Throws CANCELLED, NO_QUORUM.
 */
export async function holdTurn(tools: MemberWork, force: boolean, percent: number): Promise<void> {
  const { cluster, daemon, signal } = tools;
  const permit = jobPermit(tools, rollingPurpose(tools), scope);
  const wait = new DecisionWait(daemon, tools, "the rolling restart, if you repeat the command,");
  for (;;) {
    if (tools.isCancelled?.()) throw new MicrocephError("CANCELLED", "the restarts were cancelled");
    const terms = termsOf(cluster, force);
    const obstacles = terms === null ? [] : await permit.attempt(terms, { deadlineMs, signal });
    if (obstacles.length === 0) return;
    // A holder that merely cannot reach the leader keeps its permit.
    if (obstacles.some(({ about }) => about === "order")) await permit.queue(signal);
    wait.report(percent, `waiting, because ${textOf(obstacles)}`);
    await wait.next();
  }
}

/** Names a job's permits in `status`. */
export function rollingPurpose({ cluster, daemon, id }: MemberWork): string {
  const host = namesByHandle(cluster).get(cluster.handle) ?? cluster.handle;
  return `the job ${daemon.jobs.get(id)?.kind ?? id} on ${host}`;
}
