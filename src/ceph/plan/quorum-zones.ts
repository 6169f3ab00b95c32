import type { Handle, PeerId } from "../../ids/ids.ts";
import type { QuorumMember } from "./quorum.ts";
import { chooseInTurn, crowding, zonesToleratedByQuorum } from "./zones.ts";

/** The members that have the two roles now. */
export interface QuorumRoles {
  readonly voters: readonly PeerId[];
  readonly monitors: ReadonlySet<Handle>;
}

type Candidate = Pick<QuorumMember, "peer" | "handle" | "zone" | "rolePreference" | "admitted">;

/**
 * The `target` candidates that are spread most evenly over the zones. Preferred members come first, and as few
 * roles as possible move.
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
 * Marks the members that give up their roles, and the members that take them over, if the quorum then survives the loss
 * of more zones. Returns null if nothing should move. No move begins or continues while a voter or monitor is offline,
 * in maintenance or leaving. Until a move is complete, every call marks the same members.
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
  // While there are too many incumbents, the zones decide which of them remain.
  if (zonesToleratedByQuorum(best) <= (incumbents.length > target ? 0 : present)) return null;
  return members.map((member) => {
    if (best.includes(member)) return { ...member, rolePreference: "preferred" };
    return incumbents.includes(member) ? { ...member, rolePreference: "away" } : member;
  });
}
