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
 * Chooses up to `count` candidates: preferred members first, and members in maintenance last. Among the others, those in
 * the least occupied zone come first, then steady members, then the longest admitted.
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
