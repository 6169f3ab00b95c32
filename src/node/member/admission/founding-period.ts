import type { Founder } from "../../../api/contract/mesh-status.ts";
import { isCephsOwn } from "../../../ceph/plan/pool-profile.ts";
import { originOf } from "../../../control/monitors/origin.ts";
import { isMicrocephError, MicrocephError } from "../../../errors/microceph-error.ts";
import { isInvited } from "../../../mesh/membership/admission-plan.ts";
import { waitUntil } from "../../../process/wait-until.ts";
import { hasFoundingExpired, isFounding } from "../../../state/document/admission-policy.ts";
import { requestFor } from "../../member-job.ts";
import { askLeader, catchUpWithLeader } from "../ask-leader.ts";
import { foundingOf } from "../cluster-facts.ts";
import { currentAdmissionPlan, namedMembers } from "../cluster-report.ts";
import type { MemberContext } from "../member-context.ts";
import { admissionFacts } from "./admission-planner.ts";
import { endAutomaticAdmission, hasJoined } from "./invitations.ts";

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

/**
 * Whether the owner has yet to be shown the members before the first data. That also holds after the founding period
 * has run out, because a machine that joined on the first day can read what is stored on the second.
 */
export function areFoundersUnconfirmed(member: MemberContext): boolean {
  const { admission } = member.document.view();
  return isFounding(admission) || (hasFoundingExpired(admission) && !isUsed(member));
}

/** Ends the founding period, and records that the owner has been shown the members. Throws NO_QUORUM. */
export async function confirmFounders(member: MemberContext, signal: AbortSignal): Promise<void> {
  await endFoundingPeriod(member, signal);
  if (hasFoundingExpired(member.document.view().admission)) endAutomaticAdmission(member);
}

function isUsed(member: MemberContext): boolean {
  return (
    member.cephView.maps.pools.some(({ name, applications }) => !isCephsOwn(name, applications)) ||
    originOf(member.journal.entries()).adopted !== undefined ||
    // A restored or recovered cluster has a later generation.
    member.voter.generation > 1 ||
    member.deps.holdsData?.(member) === true
  );
}

/** The members, and the founders that have not finished joining, because those need no approval either. */
export function foundersOf(member: MemberContext): Founder[] {
  const { approvals } = member.document.view();
  const { pending } = currentAdmissionPlan(member);
  const joining = (foundingOf(member.journal.entries())?.acceptors ?? [])
    .filter((peer) => !hasJoined(member, peer) && approvals[peer]?.verdict !== "deny")
    .map((peer): Founder => {
      const { name = peer, address = null } = pending.find(({ id }) => id === peer) ?? {};
      return { id: peer, name, address, isMember: false };
    });
  return [
    ...namedMembers(member).map(
      ({ id, name }): Founder => ({ id, name, address: member.publicAddress(id), isMember: true }),
    ),
    ...joining,
  ].sort((a, b) => a.name.localeCompare(b.name));
}
