// The leader acts on a request in the document whatever becomes of its job, so a job ends only after its request has.
import { purgedOsds } from "#control/purged-osds.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { erasureFacts } from "#features/cluster/permits/erasure-facts.ts";
import { DecisionWait } from "#node/decision-wait.ts";
import type { MemberWork } from "#node/define-job.ts";
import { cancelOnLeader } from "#node/member/ask-leader.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { requestFor } from "#node/member-job.ts";
import { runtimeOf } from "#node/runtime-of.ts";
import { DrainProgress, type Progress } from "./drain-progress.ts";

export interface RequestedRemoval {
  readonly osd: number;
  readonly uuid: string;
}

const isPurged = ({ journal }: MemberContext, uuid: string, state?: "open"): boolean =>
  purgedOsds(journal.entries(), state).has(uuid);

/**
 * Waits until the leader has purged the OSD. `poll` returns the progress. If it throws, or if the job or the request is
 * cancelled, the request is withdrawn. The error is thrown only if the OSD has really been kept.
 */
export async function untilPurged(
  tools: MemberWork,
  removal: RequestedRemoval & { readonly purpose: "removal" | "replacement" },
  poll: (readDrain: () => Promise<Progress>) => Promise<readonly [progress: number, step: string]>,
): Promise<void> {
  const { osd, uuid, purpose } = removal;
  const wait = new DecisionWait(tools.daemon, tools);
  const drain = new DrainProgress();
  try {
    for (; !isPurged(runtimeOf(tools.daemon), uuid); await wait.next()) {
      const cluster = runtimeOf(tools.daemon);
      const { removals } = cluster.document.view();
      if (removals[uuid] === undefined || tools.isCancelled?.())
        throw new MicrocephError("CANCELLED", `the ${purpose} of osd.${osd} was cancelled`);
      const { placement } = cluster.deps.cephNode;
      const facts = erasureFacts(cluster, osd);
      wait.report(...(await poll(() => drain.poll(placement, [osd], removals, tools.signal, facts))));
    }
  } catch (error) {
    if (tools.signal.aborted || (await withdrawRemoval(tools, removal))) throw error;
  }
}

/** Withdraws a request, and waits until the leader can no longer act on it. Returns false if the leader was faster. */
export async function withdrawRemoval(tools: MemberWork, { osd, uuid }: RequestedRemoval): Promise<boolean> {
  const cluster = runtimeOf(tools.daemon);
  const wait = new DecisionWait(tools.daemon, tools);
  if (cluster.document.view().removals[uuid] !== undefined) cluster.document.setRemoval(uuid, null);
  for (let hasReachedLeader = false; ; await wait.next()) {
    wait.report(10, `waiting for the leader to confirm that osd.${osd} is kept`);
    try {
      if (!hasReachedLeader) await notifyLeader(cluster, osd, tools.signal);
      hasReachedLeader = true;
    } catch (error) {
      if (!isMicrocephError(error) || tools.signal.aborted) throw error;
    }
    if (hasReachedLeader && !isPurged(cluster, uuid, "open")) return !isPurged(cluster, uuid);
  }
}

/** Cancels a removal, so that the OSD gets its data back. Throws REMOVAL_TOO_LATE once it is out of Ceph, and NO_QUORUM. */
export async function cancelDiskRemoval(
  cluster: MemberContext,
  osd: number,
  signal: AbortSignal,
): Promise<{ osd: number }> {
  const open = Object.entries(cluster.document.view().removals).flatMap(([uuid, request]) =>
    request.osd === osd && !isPurged(cluster, uuid) ? uuid : [],
  );
  for (const uuid of open) cluster.document.setRemoval(uuid, null);
  if (open.length > 0) await notifyLeader(cluster, osd, signal);
  if (open.some((uuid) => !isPurged(cluster, uuid))) return { osd };
  throw new MicrocephError("REMOVAL_TOO_LATE", `osd.${osd} is not being removed, or is already removed`);
}

function notifyLeader(cluster: MemberContext, osd: number, signal: AbortSignal): Promise<void> {
  cluster.wake("disk removal cancelled");
  return cancelOnLeader(cluster, requestFor("cancelDiskRemoval", { osdid: osd }), signal);
}
