import { chooseInTurn, crowding } from "./zones.ts";

/** The fields of a quorum member that decide who becomes a voter or runs a monitor next. */
interface Candidate {
  readonly peer: string;
  readonly zone: string | null;
  readonly rolePreference: "away" | "preferred" | null;
  readonly steady: boolean;
  readonly maintained?: boolean;
  readonly admitted: number;
}

/**
 * Chooses up to `count` candidates for the voter or monitor role. Candidates are ranked by these criteria, in order:
 * - The member's `rolePreference` is `preferred`.
 * - The member is not in maintenance.
 * - The member's zone has the fewest members with the role.
 * - The member has been online for a while (`steady`).
 * - The member was admitted earliest.
 */
export function spread<T extends Candidate>(
  from: readonly T[],
  incumbents: readonly T[],
  count: number,
): T[] {
  const byPeer = from.toSorted((a, b) => (a.peer < b.peer ? -1 : 1));
  return chooseInTurn(byPeer, count, (member, chosen) => [
    Number(member.rolePreference !== "preferred"),
    Number(member.maintained === true),
    crowding(member, [...incumbents, ...chosen]),
    Number(!member.steady),
    member.admitted,
  ]);
}
