/** The fields of a quorum member that decide who becomes a voter or runs a monitor next. */
interface Candidate {
  readonly peer: string;
  readonly zone: string | null;
  readonly seats: "away" | "preferred" | null;
  readonly steady: boolean;
  readonly admitted: number;
}

/**
 * Choose up to `count` candidates: preferred members first, then those in the least occupied zone, then steady
 * members, then the longest admitted. Each chosen member counts towards its zone for the next choice.
 */
export function spread<T extends Candidate>(
  from: readonly T[],
  incumbents: readonly T[],
  count: number,
): T[] {
  const chosen: T[] = [];
  const left = [...from];
  while (chosen.length < count && left.length > 0) {
    const taken = [...incumbents, ...chosen];
    const crowding = (member: T): number =>
      member.zone === null ? 0 : taken.filter((other) => other.zone === member.zone).length;
    left.sort(
      (a, b) =>
        Number(b.seats === "preferred") - Number(a.seats === "preferred") ||
        crowding(a) - crowding(b) ||
        Number(b.steady) - Number(a.steady) ||
        a.admitted - b.admitted ||
        (a.peer < b.peer ? -1 : 1),
    );
    const best = left.shift();
    if (best) chosen.push(best);
  }
  return chosen;
}
