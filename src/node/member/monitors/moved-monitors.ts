import { type Host, lacksMajorityAfterMove, movedMonitors } from "#ceph/plan/moves.ts";
import type { MemberContext } from "../member-context.ts";

type Member = Pick<MemberContext, "addressesOf" | "deps" | "journal" | "presence" | "self">;

/** Whether too few monitors of the last known map are left at their addresses to form a quorum. */
export function mustMonitorsMove(member: Member): boolean {
  return lacksMajorityAfterMove(member.deps.cephNode.access?.monitors ?? [], hostsOf(member));
}

/** The monitors of the quorum without those whose addresses are gone, which no client can reach. */
export function reachableMonitors(member: Member, quorum: readonly string[]): string[] {
  const moved = movedMonitors(member.deps.cephNode.access?.monitors ?? [], hostsOf(member));
  return quorum.filter((monitor) => moved.every(({ name }) => name !== monitor));
}

function hostsOf(member: Member): Host[] {
  return [...member.journal.members()].map(([peer, { handle }]) => ({
    peer,
    handle,
    alive: peer === member.self || member.presence.stateOf(peer) === "alive",
    addresses: member.addressesOf(peer),
  }));
}
