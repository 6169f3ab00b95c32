import { z } from "zod";
import type { Founder } from "#api/contract/mesh-status.ts";
import { endFoundingPeriod, isUsed } from "#node/member/admission/founding-period.ts";
import { hasJoined } from "#node/member/admission/invitations.ts";
import { foundingOf } from "#node/member/cluster-facts.ts";
import { currentAdmissionPlan, namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { isFounding } from "#state/document/admission-policy.ts";
import { EntryKind } from "#state/document/entry-kind.ts";

export const confirmedEntry = new EntryKind({
  key: "members-confirmed",
  schema: z.literal(true),
  merge: "observed",
});

/**
 * The machines that the owner must confirm before the first data, or null. The question outlasts the founding period,
 * because a machine that joined unattended is still a member after a "no", or when the period has run out. An owner
 * who has chosen to admit every machine is not asked.
 */
export function unconfirmedFounders(member: MemberContext): Founder[] | null {
  const { admission, services } = member.document.view();
  const admitsAll = admission.mode === "auto" && !isFounding(admission);
  if (admitsAll || confirmedEntry.get(services) || isUsed(member)) return null;
  const founders = foundersOf(member);
  // A member that has just joined has no journal yet.
  return founders.length === 0 ? null : founders;
}

/** Ends the founding period. The question is settled if `confirmed` has the ID of every machine. Throws NO_QUORUM. */
export async function endFounding(
  member: MemberContext,
  confirmed: readonly string[],
  signal: AbortSignal,
): Promise<{ founders: Founder[]; areConfirmed: boolean }> {
  await endFoundingPeriod(member, signal);
  const founders = foundersOf(member);
  const areConfirmed = founders.every(({ id }) => confirmed.includes(id));
  if (areConfirmed) confirmedEntry.put(member.document, true);
  return { founders, areConfirmed };
}

/** The members, and the founders that have not finished joining, because those need no approval either. */
function foundersOf(member: MemberContext): Founder[] {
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
