import type { MemberContext } from "./member-context.ts";

/** Whether another voter could take the lease. */
export function hasLivingFellow(member: Pick<MemberContext, "self" | "presence" | "voters">): boolean {
  return member.voters().some((peer) => peer !== member.self && member.presence.stateOf(peer) === "alive");
}
