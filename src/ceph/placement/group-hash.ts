/** The smallest power of two that is at least `count`. */
function span(count: number): number {
  return 2 ** Math.ceil(Math.log2(count));
}

/**
 * Ceph's `ceph_stable_mod`: maps a placement group's number to one of the `count` distinct placements (`pgp_num`) of
 * its pool.
 */
export function stableMod(group: number, count: number): number {
  const wide = group % span(count);
  return wide < count ? wide : group % (span(count) / 2);
}

/**
 * The share of a pool's objects that hash to one placement group. `count` is the pool's number of placement groups.
 * Unless `count` is a power of two, some placement groups get twice as many objects as the others.
 */
export function hashShare(group: number, count: number): number {
  const half = span(count) / 2;
  const isDouble = group < half && group + half >= count;
  return count === 1 ? 1 : (isDouble ? 2 : 1) / span(count);
}
