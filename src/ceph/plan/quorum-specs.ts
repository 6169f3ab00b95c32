import { counted } from "../../ids/counted.ts";
import type { Handle, PeerId } from "../../ids/ids.ts";
import { type QuorumMember, quorumSize } from "./quorum.ts";
import { followZones } from "./quorum-zones.ts";
import type { CountedSpec } from "./service-daemons.ts";
import { crowding } from "./zones.ts";

/**
 * The members with what is to become of their vote and monitor, which go together, by these specs, for the quorum
 * planner to follow, which takes no vote before another has it. Their number stays as it is: a member that is
 * named takes the place of one that is not, and where too few others are left a member keeps, or gets, a vote although
 * none is wanted there. What is said of a member's votes already (a migration) comes first. A single vote stays where it
 * is: on its way there would be two monitors, and both needed.
 *
 * Where the specs leave a choice, the roles follow the zones.
 *
 * It depends on who has a vote or is named, and on nothing else that changes while votes move: it stays the same until
 * they have.
 */
export function desiredQuorum(
  members: readonly QuorumMember[],
  voters: readonly PeerId[],
  monitors: ReadonlySet<Handle>,
  { targets, off }: CountedSpec,
  hasLostMonitor = false,
): { readonly members: readonly QuorumMember[]; readonly reasons: readonly string[] } {
  const staying = members.filter(({ leaving }) => leaving === null);
  const target = quorumSize(staying.length);
  if (target === 1) return { members, reasons: [] };
  const free = staying.filter(({ rolePreference }) => rolePreference === null);
  const refusing = free.filter(({ peer }) => off.includes(peer));
  const isVoter = ({ peer }: QuorumMember): boolean => voters.includes(peer);
  const spared = new Set(spare(staying, refusing, target, isVoter));
  const isAway = (member: QuorumMember): boolean =>
    member.rolePreference === "away" || (refusing.includes(member) && !spared.has(member));

  const isNamed = ({ peer, rolePreference }: QuorumMember): boolean =>
    rolePreference === null && targets.includes(peer);
  const named = staying.filter(
    (member) => isNamed(member) && !isAway(member) && (isVoter(member) || (member.alive && member.steady)),
  );
  const others = staying.filter((member) => isVoter(member) && !isAway(member) && !isNamed(member));
  const yielding = new Set(givingWay(named, others, target));
  // The vote of a lost member went to another, and then it came back: its monitor is in the way of one that is named.
  if (named.length > 0 && named.length + others.length >= target) {
    for (const member of staying) {
      if (monitors.has(member.handle) && !isVoter(member) && !isNamed(member)) yielding.add(member);
    }
  }
  const spec = (member: QuorumMember): QuorumMember => {
    if (member.leaving !== null || member.rolePreference !== null) return member;
    if (isAway(member) || yielding.has(member)) return { ...member, rolePreference: "away" };
    return named.includes(member) ? { ...member, rolePreference: "preferred" } : member;
  };
  const pinned = members.map(spec);
  // A lost monitor is replaced first. A member that gives up its roles would keep it until a successor runs.
  const zoned = hasLostMonitor ? null : followZones(pinned, target, { voters, monitors });
  const reasons = [...spared].map(
    ({ handle }) =>
      `${handle} must run a monitor although an operator disabled it there, because too few other members are available to run ${counted(target, "monitor")}`,
  );
  if (zoned === null) return { members: pinned, reasons };
  return { members: zoned, reasons: [...reasons, "the voters and monitors are being spread over the zones"] };
}

/** Those who have, or may get, a vote and a monitor against the spec, because too few others are there: who has one first. */
function spare(
  staying: readonly QuorumMember[],
  refusing: readonly QuorumMember[],
  target: number,
  isVoter: (member: QuorumMember) => boolean,
): QuorumMember[] {
  const able = staying.filter(
    (member) =>
      !refusing.includes(member) && member.rolePreference !== "away" && (member.alive || !member.lost),
  );
  return [...refusing]
    .sort((a, b) => Number(isVoter(b)) - Number(isVoter(a)) || a.admitted - b.admitted)
    .slice(0, Math.max(0, target - able.length));
}

/** Those who give way to members that are named: from crowded zones first, then the last admitted. */
function givingWay(
  named: readonly QuorumMember[],
  others: readonly QuorumMember[],
  target: number,
): QuorumMember[] {
  const kept = [...others];
  const gone: QuorumMember[] = [];
  while (kept.length > 0 && named.length + kept.length > target) {
    const all = [...named, ...kept];
    kept.sort((a, b) => crowding(a, all) - crowding(b, all) || a.admitted - b.admitted);
    gone.push(...kept.splice(-1));
  }
  return gone;
}
