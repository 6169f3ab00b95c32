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
 * Chooses up to `count` candidates for the voter or monitor role. The criteria are, in this order: the member is
 * preferred, it is not in maintenance, its zone has the fewest members with the role, it has been online for a while
 * (`steady`), and it was admitted earliest.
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
