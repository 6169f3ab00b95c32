import type { PeerId } from "#ids/ids.ts";
import type { KnowsMembers } from "../member-roles.ts";
import { isStoppedVoter } from "./stopped-voters.ts";

/** Whether another voter could take the lease. */
export function hasOtherLiveVoter(member: KnowsMembers): boolean {
  return otherLiveVoters(member).length > 0;
}

export function otherLiveVoters(member: KnowsMembers): PeerId[] {
  return member
    .voters()
    .filter(
      (peer) =>
        peer !== member.self && member.presence.stateOf(peer) === "alive" && !isStoppedVoter(member, peer),
    );
}
