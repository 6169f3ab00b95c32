import { z } from "zod";
import type { Leaving } from "../../ceph/plan/quorum.ts";
import type { Executor, Planner } from "../../control/engine/controller.ts";
import { done } from "../../control/engine/done.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { Draft, Entry } from "../../state/journal/types.ts";
import { askLeader } from "./ask-leader.ts";
import { endAutomaticAdmission, withdrawInvitations } from "./invitations.ts";
import type { MemberContext } from "./member-context.ts";
import type { KnowsMembers, ReadsJournal } from "./member-roles.ts";
import { methods } from "./member-rpc.ts";
import { hasOtherLiveVoter } from "./other-voter.ts";

/** Kind of the decision that a member leaves whatever it requests itself. */
export const expelKind = "member.expel";
/** Kind of the decision that it stays after all. */
export const spareKind = "member.spare";

const expulsionSchema = z.object({
  peer: z.custom<PeerId>(isPeerId, "not a PeerId"),
  /** How it is to leave; null: it stays. */
  leaving: z.enum(["moving", "dead"]).nullable(),
});
export type Expulsion = z.infer<typeof expulsionSchema>;

/** Who has been expelled, and how it is to leave; also those who are gone by now. */
export function expelledBy(entries: readonly Entry[]): ReadonlyMap<PeerId, Leaving> {
  const expelled = new Map<PeerId, Leaving>();
  for (const { kind, state, body } of entries) {
    if ((kind !== expelKind && kind !== spareKind) || state === "abandoned") continue;
    const parsed = expulsionSchema.safeParse(body).data;
    if (parsed === undefined) continue;
    if (parsed.leaving === null) expelled.delete(parsed.peer);
    else expelled.set(parsed.peer, parsed.leaving);
  }
  return expelled;
}

/**
 * Have the holder of the lease decide it: unlike a request in the document the member itself cannot take it back. False
 * where a holder of the release before does not know of this. Throws NO_QUORUM without a holder, and what it answers.
 */
export async function requestExpulsion(
  runtime: MemberContext,
  request: Expulsion,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    await askLeader(runtime, { method: methods.judge, body: { ...request }, take: handleExpulsion }, signal);
    return true;
  } catch (error) {
    if (isMicrocephError(error, "UNSUPPORTED_BY_PEER")) return false;
    throw error;
  }
}

/** What the holder of the lease does with it. Throws MEMBER_LEAVING for one that has no say, LEASE_LOST. */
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
  // Those of all members: it could ask any of them for a token.
  if (before === null) {
    withdrawInvitations(runtime, () => true);
    endAutomaticAdmission(runtime);
  }
  await runtime.voter.decide(draft);
}

/** Throws MEMBER_LEAVING for a member that is expelled: nothing that it asks of others is followed. */
export function requireNotExpelled({ journal }: ReadsJournal, from: PeerId): void {
  if (!expelledBy(journal.entries()).has(from)) return;
  throw new MicrocephError(
    "MEMBER_LEAVING",
    "a member that is being removed with --revoke cannot change the cluster",
  );
}

/** The journal says it all. */
export const recordOnlyExecutor: Executor = async ({ reason }) => done(reason);

/** Nobody decides about its own leaving while somebody else can: `resign` gives the lease to others. */
export function resignationPlanner(member: KnowsMembers, resign: () => void): Planner {
  return async () => {
    if (expelledBy(member.journal.entries()).has(member.self) && hasOtherLiveVoter(member)) resign();
    return [];
  };
}
