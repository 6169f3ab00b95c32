import type { Handle, PeerId } from "#ids/ids.ts";
import type { QuorumMember } from "./quorum.ts";
import { chooseInTurn, crowding, zonesToleratedByQuorum } from "./zones.ts";

/** The members that are currently voters, and the members that currently run monitors. */
export interface QuorumRoles {
  readonly voters: readonly PeerId[];
  readonly monitors: ReadonlySet<Handle>;
}

type Candidate = Pick<QuorumMember, "peer" | "handle" | "zone" | "rolePreference" | "admitted">;

/**
 * Chooses `target` candidates for the voter and monitor roles, spread as evenly as possible over the zones. Preferred
 * members come first. Among equally good choices, the members that already have the roles keep them.
 */
export function bestQuorum<T extends Candidate>(
  candidates: readonly T[],
  target: number,
  { voters, monitors }: QuorumRoles,
): T[] {
  return chooseInTurn(candidates, target, (member, chosen) => [
    Number(member.rolePreference !== "preferred"),
    crowding(member, chosen),
    Number(!monitors.has(member.handle)),
    Number(!voters.includes(member.peer)),
    Number(member.zone === null),
    member.admitted,
  ]);
}

/**
 * Moves the voter and monitor roles if the quorum would then survive the loss of more zones. Returns the members with a
 * `rolePreference` that marks who gives up the roles and who takes them over, or null if nothing should move. No move
 * begins or continues while a voter or monitor is offline, in maintenance or leaving. Until a move is complete, every
 * call marks the same members.
 */
export function followZones(
  members: readonly QuorumMember[],
  target: number,
  roles: QuorumRoles,
): QuorumMember[] | null {
  const voters = members.filter(({ peer }) => roles.voters.includes(peer));
  const monitors = members.filter(({ handle }) => roles.monitors.has(handle));
  const incumbents = [...new Set([...voters, ...monitors])];
  const isAvailable = ({ alive, maintained, leaving, rolePreference }: QuorumMember): boolean =>
    alive && !maintained && leaving === null && rolePreference !== "away";
  if (voters.length < target || !incumbents.every(isAvailable)) return null;
  const candidates = members.filter(
    (member) =>
      incumbents.includes(member) || (isAvailable(member) && member.steady && member.address !== null),
  );
  const best = bestQuorum(candidates, target, roles);
  const present = Math.min(
    ...[voters, monitors].filter(({ length }) => length > 0).map(zonesToleratedByQuorum),
  );
  // Normally the roles move only if the new set of members tolerates the loss of more zones than the current set. In
  // the middle of a move, more than `target` members have the roles. It is then enough that the new set tolerates the
  // loss of one zone, so that the spread over zones decides which members keep their roles.
  if (zonesToleratedByQuorum(best) <= (incumbents.length > target ? 0 : present)) return null;
  return members.map((member) => {
    if (best.includes(member)) return { ...member, rolePreference: "preferred" };
    return incumbents.includes(member) ? { ...member, rolePreference: "away" } : member;
  });
}
