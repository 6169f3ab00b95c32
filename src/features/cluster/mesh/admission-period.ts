import type { Planner } from "#control/engine/controller.ts";
import { hasJoined } from "#node/member/admission/invitations.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { CallsMembers, HasClocks, ReadsJournal, WritesLog } from "#node/member/member-roles.ts";
import { majorityTime } from "#node/member/voting/voter-clocks.ts";
import { correctedAdmissionEnd, isFounding, storedAdmissionEnd } from "#state/document/admission-policy.ts";
import { approvalLifetimeMs } from "#state/document/approval-policy.ts";

type Member = CallsMembers &
  HasClocks &
  ReadsJournal &
  WritesLog &
  Pick<MemberContext, "document" | "voters">;

/** The time between two readings of the voters' clocks while the leader's own clock shows nothing to do, and otherwise. */
const intervalMs = { idle: 60_000, due: 4_000 };

/**
 * Stores the end of automatic admission, of approvals and of join tokens once most voters' clocks have passed it, so
 * that a clock which falls back revives none of them. Also restarts a period that was dated by a clock that ran ahead.
 */
export function admissionPeriodPlanner(member: Member): Planner {
  const { deps } = member;
  let readAt = Number.NEGATIVE_INFINITY;
  return async (signal) => {
    const all = expiries(member);
    if (all.length === 0) return [];
    const isDue = all.some(({ at }) => at <= deps.now()) || correction(member, deps.now()) !== null;
    if (deps.steadyNow() - readAt < (isDue ? intervalMs.due : intervalMs.idle)) return [];
    readAt = deps.steadyNow();
    const agreed = await majorityTime(member, signal);
    if (agreed === null || signal.aborted) return [];
    // The document is read again, because the owner may have decided something else while the clocks were read.
    for (const { at, store } of expiries(member)) if (at <= agreed) store(agreed);
    // The new period is dated by the leader's clock. If that clock were ahead, the period would be shortened again.
    const until = correction(member, Math.max(agreed, deps.now()));
    if (until === null) return [];
    member.document.setAdmission("auto", until, { isChosen: !isFounding(member.document.view().admission) });
    deps.log.warn(
      { until },
      "corrected the end time of automatic admission, which had been set by a clock that was ahead",
    );
    return [];
  };
}

function correction({ document }: Member, now: number): string | null {
  return correctedAdmissionEnd(document.view().admission, now);
}

/** Something that lets nodes in until the time `at`. Times are in milliseconds since the epoch. */
interface Expiry {
  readonly at: number;
  readonly store: (agreedTime: number) => void;
}

function expiries(member: Member): Expiry[] {
  return [...periodExpiry(member), ...approvalExpiries(member), ...tokenExpiries(member)];
}

function periodExpiry({ document }: Member): Expiry[] {
  const until = storedAdmissionEnd(document.view().admission);
  if (until === null) return [];
  return [{ at: Date.parse(until), store: () => document.setAdmission("approve", until) }];
}

function approvalExpiries({ document }: Member): Expiry[] {
  return document.storedApprovals().map(([peer, approvals]) => ({
    at: Math.max(...approvals.map(({ at }) => Date.parse(at))) + approvalLifetimeMs,
    store: () => document.forgetApproval(peer),
  }));
}

/** A token by which a node has joined is kept. A use that led to nothing expires as an approval does. */
function tokenExpiries(member: Member): Expiry[] {
  const { document } = member;
  return Object.entries(document.view().tokens).flatMap(([id, tokens]): Expiry[] => {
    if (tokens.some(({ used }) => used !== null && hasJoined(member, used.peer))) return [];
    const ends = tokens.map(({ used, expiresAt }) =>
      used === null ? Date.parse(expiresAt) : Date.parse(used.at) + approvalLifetimeMs,
    );
    return [{ at: Math.max(...ends), store: () => document.setToken(id, null) }];
  });
}
