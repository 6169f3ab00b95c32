import type { KnowsMembers } from "./member-roles.ts";

/** Whether another voter could take the lease. */
export function hasOtherLiveVoter(member: KnowsMembers): boolean {
  return member.voters().some((peer) => peer !== member.self && member.presence.stateOf(peer) === "alive");
}
