/**
 * The ranks of an NFS cluster: those in use, and as many of the lowest free ones as are needed to reach `count`.
 * Clients are distributed over all these ranks, including those that have no gateway at the moment.
 */
export function nfsRanks(used: ReadonlySet<number>, count: number): number[] {
  const ranks = new Set(used);
  for (let rank = 0; ranks.size < count; rank += 1) ranks.add(rank);
  return [...ranks].sort((a, b) => a - b);
}
