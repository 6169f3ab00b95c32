import { monState } from "../../../ceph/daemons/mon.ts";
import { osdState } from "../../../ceph/daemons/osd.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { osdId } from "../../../ids/ids.ts";
import type { MemberWork } from "../../../node/define-job.ts";
import { hungOsds } from "../../../node/member/hung-osds.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { Scope } from "./contract.ts";
import { usesPermits } from "./entries.ts";
import type { BoundedCall } from "./facts.ts";
import { hasCause, textOf } from "./judge.ts";
import { jobPermit } from "./permit.ts";

type Daemon = Extract<Scope, { kind: "mon" | "osd" }>;

/** Long enough for a daemon that was restarted just before to catch up. */
const patienceMs = 60_000;
const callTimeoutMs = 15_000;

/**
 * Gets the permit for a job that restarts one monitor or OSD of this node. A daemon that is down, hung or stuck needs
 * none. Throws STOP_REFUSED, CANCELLED.
 * @param isPermitted whether the job's caller holds the permit. That says nothing once the job has been interrupted.
 */
export async function permitRestart(work: MemberWork, scope: Daemon, isPermitted = false): Promise<void> {
  const { cluster, signal } = work;
  work.remember({ begun: true });
  // A rolling restart of an earlier version does not say that it has checked the stop, or that it was forced.
  if (!usesPermits(cluster) || (isPermitted && work.memory === null)) return;
  const name = scope.kind === "osd" ? `osd.${scope.osd}` : `mon.${scope.name}`;
  const permit = jobPermit(work, `the restart of ${name}`, scope);
  const accepts = cluster.journal.members().size < 3 ? "any" : "unavoidable";
  const call = { deadlineMs: callTimeoutMs, signal };
  const end = cluster.deps.steadyNow() + patienceMs;
  let largestBacklog = 0;
  let isStuck = true;
  while (await isServing(cluster, scope, call)) {
    const obstacles = await permit.attempt({ accepts }, call);
    if (obstacles.length === 0) return;
    largestBacklog = Math.max(largestBacklog, backlogOf(cluster));
    // An unanswered question proves nothing about the OSD.
    isStuck &&=
      obstacles.every(({ about }) => about === "data") &&
      scope.kind === "osd" &&
      backlogOf(cluster) === largestBacklog &&
      (await leadsUnfinishedGroup(cluster, scope.osd, call));
    const isOverdue = cluster.deps.steadyNow() > end;
    if (isOverdue && isStuck) return;
    if (isOverdue || (!isStuck && hasCause(obstacles, "reservation"))) {
      throw new MicrocephError("STOP_REFUSED", `${name} was not restarted, because ${textOf(obstacles)}`);
    }
    await permit.queue(signal);
    work.report(10, `waiting, because ${textOf(obstacles)}`);
    await cluster.deps.events.next(signal, 1_000);
  }
}

/** Asks only this node, because the restart may be what brings Ceph or the quorum back. */
async function isServing(cluster: MemberContext, scope: Daemon, call: BoundedCall): Promise<boolean> {
  const { deps, handle } = cluster.deps.cephNode;
  if (scope.kind === "mon") return (await monState(deps, handle, call))?.quorum.includes(handle) ?? false;
  return !hungOsds(cluster).includes(scope.osd) && (await osdState(deps, osdId(scope.osd))) === "active";
}

/** The number of replicas that Ceph still has to copy. */
function backlogOf({ cephView }: MemberContext): number {
  const { degraded = 0, misplaced = 0 } = cephView.health?.recovery ?? {};
  return degraded + misplaced;
}

/** Whether the OSD is the primary of a placement group that should be making progress. */
async function leadsUnfinishedGroup(
  cluster: MemberContext,
  osd: number,
  call: BoundedCall,
): Promise<boolean> {
  const { flags, pools } = await cluster.deps.cephNode.placement.read({ ...call, brief: true });
  const isPaused = flags.includes("norecover") || flags.includes("nobackfill");
  const unfinished = isPaused
    ? /\b(peering|activating|laggy)/
    : /\b(peering|activating|laggy|recover|backfill)/;
  return pools.some(({ groups }) =>
    groups.some(({ state, acting }) => acting.find((id) => id !== null) === osd && unfinished.test(state)),
  );
}
