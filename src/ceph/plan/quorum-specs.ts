import { counted } from "#ids/counted.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import { type QuorumMember, quorumSize } from "./quorum.ts";
import { followZones } from "./quorum-zones.ts";
import type { CountedSpec } from "./service-daemons.ts";
import { crowding } from "./zones.ts";

/**
 * Applies the operator's `enable mon` and `disable mon` requests to the members' `rolePreference`. The quorum planner
 * then moves the voter and monitor roles together, and removes a role only after another member has taken it over. A
 * "named" member is a member on which the operator has enabled the monitor.
 *
 * - The number of voters stays the same. A named member replaces a member that is not named.
 * - If too few other members remain, a member has the roles even though the operator has disabled its monitor.
 * - An existing `rolePreference`, for example from a migration, takes precedence.
 * - A cluster's only voter never moves. During the move there would be two monitors, and the failure of either would
 *   end the quorum.
 * - Where the requests leave a choice, the roles are spread over the zones.
 *
 * The result depends on which members are voters or named, and on nothing else that changes during a move. The result
 * therefore stays the same until the move is complete.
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
  // A lost member may come back with its monitor after its voter role has moved to another member. The returned member
  // must then give up its monitor, to make way for a member on which the operator has enabled a monitor.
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
  // While a monitor is lost, roles are not moved between zones, so that the lost monitor is replaced first. A move
  // could mark the lost monitor's member as `away`. The planner removes the monitor of an `away` member only after a
  // successor runs, so the lost monitor would stay in the map.
  const zoned = hasLostMonitor ? null : followZones(pinned, target, { voters, monitors });
  const reasons = [...spared].map(
    ({ handle }) =>
      `${handle} must run a monitor although an operator disabled it there, because too few other members are available to run ${counted(target, "monitor")}`,
  );
  if (zoned === null) return { members: pinned, reasons };
  return { members: zoned, reasons: [...reasons, "the voters and monitors are being spread over the zones"] };
}

/**
 * The members that must have the voter and monitor roles although the operator disabled their monitors, because too few
 * other members are available. Current voters are chosen first.
 */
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

/**
 * The voters that give up their roles to the members on which the operator has enabled a monitor (`named`). Voters in
 * the zones with the most voters are chosen first, and then the most recently admitted voters.
 */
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
