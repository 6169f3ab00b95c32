import type { KnowsMembers } from "../member-roles.ts";
import { isStoppedVoter } from "./stopped-voters.ts";

/** Whether another voter could take the lease. */
export function hasOtherLiveVoter(member: KnowsMembers): boolean {
  return member
    .voters()
    .some(
      (peer) =>
        peer !== member.self && member.presence.stateOf(peer) === "alive" && !isStoppedVoter(member, peer),
    );
}
