import type { Outcome } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { programsOfMembers } from "#features/cluster/restarts/member-programs.ts";
import { pendingSeries } from "#features/lifecycle/upgrade/runtime-approval.ts";
import { downStores } from "#features/lifecycle/upgrade/unfinished-update.ts";
import { requestFor, runJobOn } from "#node/member-job.ts";
import { waitUntil } from "#process/wait-until.ts";
import { confirmationAdvice, unapproved } from "#version/series.ts";
import { rolloutEndpoints } from "./contract.ts";
import type { StopBody } from "./decisions.ts";
import { recordedFaultOf, rolloutsOf } from "./progress.ts";
import { activitySubject, competitors, isStopped, pollIntervalMs, type TurnWork } from "./turn-work.ts";
import { onlineInstallations, undoTarget } from "./undo.ts";

const deadlineMs = Number.POSITIVE_INFINITY;

/**
 * Runs `restartJob`, which has its own checks and restarts only outdated daemons. A new leader waits for the end of its
 * predecessor's job, and reads a failure from the journal. After a success it runs the job again, which restarts nothing.
 */
export async function restartDaemons(work: TurnWork): Promise<Outcome> {
  const { cluster, leader, deps, entry, turn, signal } = work;
  const wait = { deadlineMs, intervalMs: pollIntervalMs, signal };
  const refusal = await waitUntil("the other operations", () => refusalOf(work), wait);
  if (refusal !== null) return { state: "abandoned", reason: refusal, cancelAcknowledged: false };
  if (recordedFailure(work) !== undefined) return failure(work, "");
  const pending = pendingSeries(await programsOfMembers(cluster, signal));
  const waiting = unapproved(pending, cluster.document.view().settings);
  if (waiting.length > 0) return done(confirmationAdvice(waiting), { outcome: "skipped" });
  const isRepeated = deps.current(entry.id).handed;
  await deps.handed(entry.id);
  const request = requestFor("restartForRollout", { rollout: turn.rollout });
  try {
    const result = await runJobOn(cluster, cluster.self, request, { deadlineMs, signal }, (step) =>
      leader.explain(activitySubject, [step]),
    );
    const pauseMs = isRepeated ? null : rolloutEndpoints.restartForRollout.result.parse(result).pauseMs;
    return done("every daemon runs the installed version", { outcome: "done", pauseMs });
  } catch (error) {
    if (signal.aborted || !isMicrocephError(error, "PROGRAM_FAILED")) throw error;
    return failure(work, `the restart of the daemons failed: ${messageOf(error)}`.slice(0, 1000));
  }
}

function recordedFailure({ cluster, turn }: TurnWork): StopBody | undefined {
  const rollout = rolloutsOf(cluster.journal.entries()).find(({ body }) => body.id === turn.rollout);
  return rollout && recordedFaultOf(rollout);
}

/** @param unrecorded the reason if the job has failed before it could record one */
async function failure(work: TurnWork, unrecorded: string): Promise<Outcome> {
  const { fault, pauseMs = null } = recordedFailure(work) ?? {};
  return done(fault ?? unrecorded, { outcome: "failed", pauseMs, ...(await wayBack(work)) });
}

/** What the owner can do about a failed restart. */
async function wayBack({ cluster, signal }: TurnWork): Promise<{ canUndo: boolean; stuckDaemon?: string }> {
  const members = await onlineInstallations(cluster, signal);
  const kept = members.flatMap(({ programs }) => programs?.kept_units ?? []);
  // The failure must be recorded even if the failed daemon is the only monitor.
  const [down] = await Promise.allSettled([kept.length === 0 ? kept : downStores(cluster, signal)]);
  const stuckDaemon =
    down.status === "fulfilled" ? kept.find((unit) => down.value.includes(unit)) : undefined;
  return { canUndo: "build" in undoTarget(members), ...(stuckDaemon !== undefined && { stuckDaemon }) };
}

/** Why the turn is abandoned; null if it may begin, and undefined while it must wait. */
async function refusalOf(work: TurnWork): Promise<string | null | undefined> {
  const { cluster, leader, deps, entry, turn } = work;
  const [competitor] = await competitors(work);
  if (!deps.current(entry.id).handed) {
    if (isStopped(work)) return "the rollout was stopped before this step";
    if (cluster.deps.now() > Date.parse(turn.beginBy))
      return `the daemons were not restarted, because ${competitor ?? "the cluster had no leader"}`;
  }
  if (competitor === undefined) return null;
  leader.explain(activitySubject, [`waiting, because ${competitor}`]);
  return undefined;
}
