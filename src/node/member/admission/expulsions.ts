import { z } from "zod";
import type { Leaving } from "#ceph/plan/quorum.ts";
import type { Executor, Planner } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { ofKinds } from "#ids/derived.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Draft, Entry } from "#state/journal/types.ts";
import { askLeader } from "../ask-leader.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers, ReadsJournal } from "../member-roles.ts";
import { methods } from "../network/member-rpc.ts";
import { hasOtherLiveVoter } from "../voting/other-voter.ts";
import { endAutomaticAdmission, withdrawInvitations } from "./invitations.ts";

/** The kind of the decision that expels a member. The member cannot prevent or cancel its expulsion. */
export const expelKind = "member.expel";
/** The kind of the decision that cancels an expulsion. */
export const spareKind = "member.spare";

const expulsionSchema = z.object({
  peer: z.custom<PeerId>(isPeerId, "not a PeerId"),
  /** `moving` if the expelled member still works, and `dead` if it is permanently lost. Null cancels the expulsion. */
  leaving: z.enum(["moving", "dead"]).nullable(),
});
export type Expulsion = z.infer<typeof expulsionSchema>;

/** The expelled members, each with the way it leaves. Members that have already been removed are included. */
export function expelledBy(entries: readonly Entry[]): ReadonlyMap<PeerId, Leaving> {
  const expelled = new Map<PeerId, Leaving>();
  for (const { state, body } of ofKinds(entries, expelKind, spareKind)) {
    if (state === "abandoned") continue;
    const parsed = expulsionSchema.safeParse(body).data;
    if (parsed === undefined) continue;
    if (parsed.leaving === null) expelled.delete(parsed.peer);
    else expelled.set(parsed.peer, parsed.leaving);
  }
  return expelled;
}

/**
 * Asks the leader to record an expulsion, or its cancellation, as a decision in the journal. The document is not used,
 * because the expelled member could edit the document to undo its expulsion. Throws NO_QUORUM if there is no
 * leader, or the leader's error.
 */
export async function requestExpulsion(
  runtime: MemberContext,
  request: Expulsion,
  signal: AbortSignal,
): Promise<void> {
  await askLeader(runtime, { method: methods.judge, body: { ...request }, take: handleExpulsion }, signal);
}

/**
 * The leader's part of `requestExpulsion`. Throws MEMBER_LEAVING if the sender is itself expelled, and
 * LEASE_LOST.
 */
export async function handleExpulsion(
  runtime: ReadsJournal & Pick<MemberContext, "document" | "voter">,
  from: PeerId,
  body: Json,
): Promise<void> {
  const { peer, leaving } = expulsionSchema.parse(body);
  requireNotExpelled(runtime, from);
  const member = runtime.journal.members().get(peer);
  if (member === undefined) throw new MicrocephError("NOT_FOUND", "the cluster has no such member");
  const before = expelledBy(runtime.journal.entries()).get(peer) ?? null;
  if (before === leaving) return;
  const by = runtime.journal.members().get(from)?.handle ?? "a member";
  const draft: Draft = {
    kind: leaving === null ? spareKind : expelKind,
    body: { peer, leaving },
    agent: null,
    reason:
      leaving === null
        ? `the removal of ${member.handle} was cancelled by ${by}`
        : `the removal of ${member.handle} was requested by ${by}`,
  };
  // All unused join tokens and approvals are withdrawn, whichever member issued them, because the expelled member could
  // have requested a token from any member.
  if (before === null) {
    withdrawInvitations(runtime, () => true);
    endAutomaticAdmission(runtime);
  }
  await runtime.voter.decide(draft);
}

/**
 * Throws MEMBER_LEAVING if the sender has been expelled. Members refuse all changes that an expelled member
 * requests.
 */
export function requireNotExpelled({ journal }: ReadsJournal, from: PeerId): void {
  if (!expelledBy(journal.entries()).has(from)) return;
  throw new MicrocephError(
    "MEMBER_LEAVING",
    "a member that is being removed with --revoke cannot change the cluster",
  );
}

/** The executor for decisions that take effect by being in the journal, and need no action. */
export const recordOnlyExecutor: Executor = async ({ reason }) => done(reason);

/** Makes an expelled leader resign if another voter is alive, so that no member manages its own expulsion. */
export function resignationPlanner(member: KnowsMembers, resign: () => void): Planner {
  return async () => {
    if (expelledBy(member.journal.entries()).has(member.self) && hasOtherLiveVoter(member)) resign();
    return [];
  };
}
