import { counted } from "#ids/counted.ts";
import { ruleShape } from "./rule-names.ts";

export interface ProfileFacts {
  readonly members: number;
  /** OSDs that are up and in, and are not being removed. */
  readonly osds: number;
  /** OSDs that are down but still in, and are not being removed. */
  readonly downOsds?: number;
  /** True while some OSDs are being removed. Pool sizes must then be small enough for the remaining OSDs. */
  readonly givesWay?: boolean;
  /** Milliseconds for which the number of OSDs has not changed. */
  readonly stableMs: number;
  /** Size that new pools get now. */
  readonly defaultSize: number;
  /** The pools that Ceph or this product created. A user's pools are never included. */
  readonly ourPools: readonly OwnPool[];
}

interface OwnPool {
  readonly name: string;
  readonly size: number;
  /** The highest number of replicas that the pool's CRUSH rule can place (see `replicaLimit`). */
  readonly limit?: number;
}

export interface ProfileStep {
  readonly size: number;
  readonly minSize: number;
  /** The pools from `ourPools` whose size changes. */
  readonly pools: readonly string[];
  /**
   * The maximum number of replicas of the pools that Ceph created for itself. The limit is set only if OSDs are waiting
   * to be removed, and the remaining OSDs could not hold more replicas than this.
   */
  readonly most?: number;
  readonly reason: string;
}

/** The number of replicas when there are enough OSDs. */
export const fullSize = 3;

/** The `min_size` for a pool size: how many replicas must be available for the pool to accept writes. */
export function minSizeFor(size: number): number {
  return size >= 3 ? size - 1 : 1;
}

/**
 * Plans the default pool size of a small cluster: one replica for each OSD, up to three. With three or more members,
 * the default size is always three. Existing pools only grow, with one exception: Ceph's own pools shrink if OSDs are
 * being removed and the remaining OSDs cannot hold their replicas. Users do not know about those pools, so the pools
 * must not block the removal.
 */
export function planPoolProfile(facts: ProfileFacts, settleMs: number): ProfileStep | null {
  if (facts.osds === 0) return null;
  // An OSD that is down neither raises nor lowers the default pool size. Otherwise a pool that is created during the
  // outage would permanently have a different number of replicas than intended.
  const remaining = facts.osds + (facts.downOsds ?? 0);
  const retainedSize = Math.min(facts.defaultSize, remaining);
  const size = facts.members >= 3 ? fullSize : Math.min(fullSize, Math.max(facts.osds, retainedSize));
  const namesOf = (desired: (pool: OwnPool) => boolean): string[] =>
    facts.ourPools.filter(desired).map(({ name }) => name);
  const tooWide = facts.givesWay === true ? namesOf((pool) => pool.size > remaining) : [];
  if (tooWide.length > 0) {
    const reason = `only ${counted(remaining, "OSD")} will remain`;
    return { size, minSize: minSizeFor(size), pools: tooWide, most: remaining, reason };
  }
  const pools = namesOf((pool) => pool.size < Math.min(size, facts.osds, pool.limit ?? size));
  if (size === facts.defaultSize && pools.length === 0) return null;
  if (facts.stableMs < settleMs) return null;
  const reason = `a cluster of ${counted(facts.members, "member")} with ${counted(facts.osds, "OSD")} keeps ${counted(size, "replica")}`;
  return { size, minSize: minSizeFor(size), pools, reason };
}

/** The highest number of replicas that a rule can place on these OSDs. Only a rule over hosts or racks has a limit. */
export function replicaLimit(
  rule: string,
  osds: readonly { readonly host: string | null; readonly rack: string | null }[],
): number {
  const domain = ruleShape(rule)?.domain;
  if (domain !== "host" && domain !== "rack") return Number.POSITIVE_INFINITY;
  return new Set(osds.flatMap((osd) => osd[domain] ?? [])).size;
}

/** Whether Ceph created the pool for its manager. Only such pools are resized automatically (see `planPoolProfile`). */
export function isCephsOwn(name: string, applications: readonly string[]): boolean {
  return name.startsWith(".mgr") || name === "device_health_metrics" || applications.includes("mgr");
}
