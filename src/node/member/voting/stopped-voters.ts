import type { PeerId } from "#ids/ids.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers } from "../member-roles.ts";

/** Whether a member is an online voter that does not vote. It counts as little as a voter that is offline. */
export function isStoppedVoter(
  { stoppedVoters }: KnowsMembers & Partial<Pick<MemberContext, "stoppedVoters">>,
  peer: PeerId,
): boolean {
  return stoppedVoters?.has(peer) === true;
}
