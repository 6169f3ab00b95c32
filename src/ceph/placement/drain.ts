import { counted } from "#ids/counted.ts";
import { damageText, groupId, isDamaged, isDamagedOutside } from "./damage.ts";
import type { Forecast, PoolForecast } from "./forecast.ts";
import { overfullOsds, overfullText, percent, poolNamed, summarize, unmappableText } from "./obstacles.ts";
import type { GroupFacts, PlacementSnapshot } from "./snapshot.ts";

/**
 * A drain pauses if it would fill another OSD beyond the nearfull ratio. The drain resumes only when the predicted fill
 * is this far below that ratio, so that the drain does not start and stop repeatedly.
 */
export const resumeMargin = 0.03;

/** Flags with which an operator stops Ceph from moving data. */
const freezingFlags = ["nobackfill", "norebalance", "norecover"];

/**
 * The pools that would keep a drain of these OSDs from ever finishing. Ceph reports a running OSD as safe to destroy
 * only when each of its placement groups has moved to `size` other OSDs. Ceph reports a stopped OSD as safe only when
 * every placement group of the whole cluster is clean. `after` is the placement model's prediction for the cluster
 * without the drained OSDs.
 */
export function stuckPools(
  snapshot: PlacementSnapshot,
  after: Forecast,
  osds: readonly number[],
): PoolForecast[] {
  const isAnyDown = snapshot.osds.some(({ id, up }) => !up && osds.includes(id));
  return after.pools.filter((pool) => {
    const groups = snapshot.pools.find(({ name }) => name === pool.name)?.groups;
    return pool.mapping.some((set, index) => {
      if (set.filter((osd) => osd !== null).length >= pool.size) return false;
      const group = groups?.[index];
      return isAnyDown || group === undefined || group.acting.length === 0 || isOn(group, osds);
    });
  });
}

export function isOn({ acting }: GroupFacts, osds: readonly number[]): boolean {
  return acting.some((osd) => osd !== null && osds.includes(osd));
}

/**
 * Why these running OSDs must not be drained; null if no damage forbids it. Ceph may copy from a damaged replica, and
 * deletes the drained one afterwards.
 */
export function drainDamage(
  { pools }: PlacementSnapshot,
  osds: readonly number[],
  name: string,
): string | null {
  const groups = pools.flatMap((pool) =>
    pool.groups.flatMap((group, index) => {
      const losesIntact =
        isDamaged(group) &&
        isOn(
          group,
          osds.filter((osd) => !group.damaged?.includes(osd)),
        );
      return losesIntact || (isOn(group, osds) && isDamagedOutside(group, osds)) ? groupId(pool, index) : [];
    }),
  );
  return groups.length === 0 ? null : damageText(name, groups);
}

/** The reason why a drain has to wait: data currently must not, or cannot, move off the OSDs that are being drained. */
export interface DrainHold {
  readonly kind: "too-full" | "unmappable" | "damaged" | "moving" | "unknown";
  /** The cause and the remedy. */
  readonly reason: string;
}

export interface Drain {
  readonly osds: readonly number[];
  readonly isPaused: boolean;
  /**
   * True if the operator has accepted that a placement group loses a replica when no other OSD can take that replica.
   * All other placement groups must still move off the drained OSDs.
   */
  readonly acceptsFewerCopies: boolean;
}

/**
 * Why the drain of these OSDs has to wait; null if the drain can finish. `after` is the placement model's prediction
 * for the cluster without the drained OSDs.
 */
export function drainHold(
  snapshot: PlacementSnapshot,
  after: Forecast,
  { osds, isPaused, acceptsFewerCopies }: Drain,
): DrainHold | null {
  const { nearfull } = after.ratios;
  const limit = isPaused ? nearfull - resumeMargin : nearfull;
  const [fullest] = overfullOsds(after, limit);
  if (fullest !== undefined) {
    const cause =
      fullest.fill > nearfull
        ? overfullText(fullest, nearfull)
        : `osd.${fullest.id} would be ${percent(fullest.fill)} full, and the removal resumes only when this forecast is below ${percent(limit)}`;
    return {
      kind: "too-full",
      reason: `${cause}. Add a disk to ${fullest.host ?? "the cluster"}, or delete data`,
    };
  }
  // Ceph scrubs no group that is waiting to move, so new damage can appear only during a pause.
  const damage = isPaused ? drainDamage(snapshot, osds, osds.map((osd) => `osd.${osd}`).join(" or ")) : null;
  if (damage !== null) return { kind: "damaged", reason: damage };
  if (acceptsFewerCopies) {
    const count = movableGroups(snapshot, after, osds);
    return count === 0
      ? null
      : { kind: "moving", reason: `${counted(count, "placement group")} must still move to other OSDs` };
  }
  const stuck = stuckPools(snapshot, after, osds);
  if (stuck.length === 0) return null;
  const remedy = "Add disks that the pool can use, or bring back the OSDs that are out";
  return { kind: "unmappable", reason: `${summarize(stuck.map(unmappableText))}. ${remedy}` };
}

/**
 * The number of placement groups that Ceph can still move or repair during a drain. A placement group counts if it is
 * on a drained OSD or has too few complete replicas, provided that CRUSH maps it to `size` OSDs after the drain.
 */
function movableGroups({ pools }: PlacementSnapshot, after: Forecast, osds: readonly number[]): number {
  return pools.flatMap(({ name, size, groups }) => {
    const mapping = poolNamed(after, name)?.mapping;
    return groups.filter(
      (group, index) =>
        (isOn(group, osds) || group.complete.length < size) &&
        mapping?.[index]?.filter((osd) => osd !== null).length === size,
    );
  }).length;
}

/**
 * Why Ceph's recovery is not progressing, and what helps; null if no cause is known. The OSDs in `leaving` are being
 * removed, so they are allowed to be down.
 */
export function recoveryBlocker(snapshot: PlacementSnapshot, leaving: readonly number[]): string | null {
  const count = (state: RegExp): number =>
    snapshot.pools.reduce(
      (sum, { groups }) => sum + groups.filter((group) => state.test(group.state)).length,
      0,
    );
  const groups = (number: number): string => counted(number, "placement group");
  const flags = snapshot.flags.filter((flag) => freezingFlags.includes(flag));
  if (flags.length > 0) {
    const commands = flags.map((flag) => `ceph osd unset ${flag}`).join("; ");
    return `Ceph moves no data while ${flags.join(" and ")} ${flags.length === 1 ? "is" : "are"} set. Run: ${commands}`;
  }
  if (count(/\b(backfilling|recovering)\b/) > 0) return null;

  const lost = count(/\b(down|incomplete|\w*unfound)\b/);
  if (lost > 0) {
    const down = snapshot.osds.filter(({ up }) => !up).map(({ id }) => `osd.${id}`);
    if (down.length === 0)
      return `no OSD can read some data of ${groups(lost)}; \`microceph status\` shows what to do`;
    return `the data of ${groups(lost)} is only on OSDs that are down. Start ${down.join(" or ")} again; \`microceph doctor\` shows how`;
  }
  const tooFull = count(/_toofull\b/);
  if (tooFull > 0) {
    const targets = new Set(
      snapshot.pools.flatMap((pool) =>
        pool.groups
          .filter(({ state }) => state.includes("_toofull"))
          .flatMap(({ up, acting }) => up.filter((osd) => osd !== null && !acting.includes(osd))),
      ),
    );
    const names = [...targets].map((osd) => `osd.${osd}`).join(", ") || "an OSD";
    return `${groups(tooFull)} cannot move because ${names} would be too full. Add a disk to the host of ${names}, or delete data`;
  }
  const down = snapshot.osds.filter(({ id, up, reweight }) => !up && reweight > 0 && !leaving.includes(id));
  if (down.length === 0) return null;
  const names = down.map(({ id }) => `osd.${id}`).join(", ");
  return `${names} ${down.length === 1 ? "is" : "are"} down, so some data cannot get all of its replicas. Start or replace ${names}; \`microceph disk list\` shows the cause`;
}
