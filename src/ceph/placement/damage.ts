import { commandOf, remedy } from "#health/remedies.ts";
import { isSnap } from "#process/snap.ts";
import type { GroupFacts, PlacementSnapshot, PoolFacts } from "./snapshot.ts";

/** A scrub has found a damaged copy. Ceph keeps this state until a repair or a later scrub finds the group intact. */
export function isDamaged({ state }: GroupFacts): boolean {
  return /\binconsistent\b/.test(state);
}

/** True if any copy of the group may be the damaged one. */
export function isDamageUnlocated(group: GroupFacts): boolean {
  return isDamaged(group) && group.damaged === undefined;
}

/** How many of the copies on these OSDs count. Damage that is not located counts as one of them. */
export function countIntact(group: GroupFacts, osds: readonly number[]): number {
  if (isDamageUnlocated(group)) return Math.max(0, osds.length - 1);
  return osds.filter((osd) => !group.damaged?.includes(osd)).length;
}

/** Whether a copy on any other OSD than these may be damaged. */
export function isDamagedOutside(group: GroupFacts, osds: readonly number[]): boolean {
  return isDamaged(group) && (group.damaged?.some((osd) => !osds.includes(osd)) ?? true);
}

/** Ceph's name for a placement group, such as `2.1f`. */
export function groupId({ id }: PoolFacts, index: number): string {
  return `${id}.${index.toString(16)}`;
}

export function repairAdvice(groups: readonly string[]): string {
  const command = commandOf(remedy("repairCopies", { groups }), isSnap() ? "microceph" : undefined);
  return `To repair the damaged copies, run \`${command}\``;
}

/** The snapshot as Ceph serves it: a damaged copy still counts towards `min_size`. */
export function ignoringDamage(snapshot: PlacementSnapshot): PlacementSnapshot {
  const served = ({ damaged: _, ...group }: GroupFacts): GroupFacts => ({
    ...group,
    state: group.state.replace("+inconsistent", ""),
  });
  return { ...snapshot, pools: snapshot.pools.map((pool) => ({ ...pool, groups: pool.groups.map(served) })) };
}

/** Why the OSD or the node with this name is needed, and the repair. */
export function damageText(name: string, groups: readonly string[]): string {
  return `a scrub has found damaged data, and ${name} may hold an intact copy that is needed to repair it. ${repairAdvice(groups)}`;
}
