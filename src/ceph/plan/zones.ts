import { majorityOf } from "../placement/roles.ts";
import { compareRanks } from "./compare-ranks.ts";

/**
 * Anything that can be in a zone. The planners assume the worst for hosts without a zone: that they all share
 * one zone.
 */
export interface Zoned {
  readonly zone?: string | null | undefined;
}

/** How many of `others` are in the zone of `member`. */
export function crowding(member: Zoned, others: readonly Zoned[]): number {
  return others.filter(({ zone }) => (zone ?? null) === (member.zone ?? null)).length;
}

/** How many zones can fail, in the worst case, while `needed` of the members remain. */
export function zonesTolerated(members: readonly Zoned[], needed: number): number {
  const sizes = [...Map.groupBy(members, ({ zone }) => zone ?? null).values()].map(({ length }) => length);
  let left = members.length;
  return sizes
    .sort((a, b) => b - a)
    .filter((size) => {
      left -= size;
      return left >= needed;
    }).length;
}

/** How many zones can fail while a majority of these voters or monitors remains. */
export function zonesToleratedByQuorum(members: readonly Zoned[]): number {
  return zonesTolerated(members, majorityOf(members.length));
}

/**
 * Chooses up to `count` candidates, one at a time. Each time, the candidate with the lowest `rank` is chosen. `rank`
 * also receives the candidates that were chosen so far.
 */
export function chooseInTurn<T>(
  candidates: readonly T[],
  count: number,
  rank: (candidate: T, chosen: readonly T[]) => readonly number[],
): T[] {
  const chosen: T[] = [];
  let left = candidates;
  while (chosen.length < count) {
    const [best, ...others] = left.toSorted((a, b) => compareRanks(rank(a, chosen), rank(b, chosen)));
    if (best === undefined) break;
    chosen.push(best);
    left = left.filter((candidate) => others.includes(candidate));
  }
  return chosen;
}
