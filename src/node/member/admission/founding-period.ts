import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { originOf } from "#control/monitors/origin.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { isInvited } from "#mesh/membership/admission-plan.ts";
import { waitUntil } from "#process/wait-until.ts";
import { isFounding } from "#state/document/admission-policy.ts";
import { requestFor } from "../../member-job.ts";
import { askLeader, catchUpWithLeader } from "../ask-leader.ts";
import type { MemberContext } from "../member-context.ts";
import { admissionFacts } from "./admission-planner.ts";
import { endAutomaticAdmission } from "./invitations.ts";

/** How long the leader may take to settle the unfinished automatic admissions. A claim can be under way for 8 s. */
const settleTimeoutMs = 20_000;

/**
 * Ends the founding period, if the cluster is still in it. Afterwards, no machine becomes a member unless it is a
 * founder, has a token or is approved. Only the leader admits nodes, so the leader must store the end. Throws NO_QUORUM.
 */
export async function endFoundingPeriod(member: MemberContext, signal: AbortSignal): Promise<void> {
  if (!isFounding(member.document.view().admission)) return;
  const request = { ...requestFor("settleFounding", {}), timeoutMs: settleTimeoutMs };
  try {
    await askLeader(member, request, signal);
  } catch (error) {
    // A leader of 0.4.0 lacks the route, and learns of the end through the document.
    if (!isMicrocephError(error, "NOT_FOUND")) throw error;
    endAutomaticAdmission(member);
  }
  // With a second copy of the end, the loss of the leader cannot revive the period.
  const hasArrived = async (): Promise<true | undefined> =>
    !isFounding(member.document.view().admission) || undefined;
  await waitUntil("the end of automatic admission to arrive from the leader", hasArrived, {
    deadlineMs: settleTimeoutMs,
    signal,
  });
  await catchUpWithLeader(member, signal);
}

/** The leader's part of `endFoundingPeriod`. Throws NO_QUORUM or NOT_READY on another member. */
export async function settleFounding(member: MemberContext, signal: AbortSignal): Promise<void> {
  // A leader that has just been cut off does not know that yet, but its read fails.
  const { holder } = await member.voter.readLease(signal);
  if (holder !== member.self) throw new MicrocephError("NOT_READY", "this member is no longer the leader");
  if (isFounding(member.document.view().admission)) endAutomaticAdmission(member);
  member.wake("admission");
  // The planner may be completing an admission that it planned before the end.
  const areSettled = async (): Promise<true | undefined> => {
    const facts = admissionFacts(member);
    return facts.journal.reservations.every(({ peer }) => isInvited(facts, peer)) || undefined;
  };
  await waitUntil("unfinished admissions to end", areSettled, { deadlineMs: settleTimeoutMs, signal });
}

/** On the leader, ends the founding period of a cluster that has received data without a request to this version. */
export function endFoundingIfUsed(member: MemberContext): void {
  if (isFounding(member.document.view().admission) && isUsed(member)) endAutomaticAdmission(member);
}

/** Whether the cluster holds data or a secret, as far as this member has seen. */
export function isUsed(member: MemberContext): boolean {
  return (
    member.cephView.maps.pools.some(({ name, applications }) => !isCephsOwn(name, applications)) ||
    originOf(member.journal.entries()).adopted !== undefined ||
    // A restored or recovered cluster has a later generation.
    member.voter.generation > 1 ||
    member.deps.holdsData?.(member) === true
  );
}
