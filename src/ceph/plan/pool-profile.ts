import { counted } from "../../ids/counted.ts";
import { ruleShape } from "./rule-names.ts";

export interface ProfileFacts {
  readonly members: number;
  /** OSDs that are up and in, and are not being removed. */
  readonly osds: number;
  /** OSDs that are down but still in, and are not being removed. */
  readonly downOsds?: number;
  /** Others go now: what they hold must find a place. */
  readonly givesWay?: boolean;
  /** Milliseconds for which the number of OSDs has not changed. */
  readonly stableMs: number;
  /** Size that new pools get now. */
  readonly defaultSize: number;
  /** Pools made by Ceph itself or by us, never a user's. */
  readonly ourPools: readonly OwnPool[];
}

interface OwnPool {
  readonly name: string;
  readonly size: number;
  /** The result of `replicaLimit` for the pool's rule. */
  readonly limit?: number;
}

export interface ProfileStep {
  readonly size: number;
  readonly minSize: number;
  /** Our pools to change. */
  readonly pools: readonly string[];
  /** No pool of Ceph's own keeps more copies: the OSDs that stay are too few, and others wait to go. */
  readonly most?: number;
  readonly reason: string;
}

/** Copies kept with a full set of OSDs. */
export const fullSize = 3;

/** Copies that must be written before a write is acknowledged. */
export function minSizeFor(size: number): number {
  return size >= 3 ? size - 1 : 1;
}

/**
 * The honest pool profile of a small cluster: as many copies as there are OSDs, up to three. From three
 * members on it is always three. Existing pools are only raised, but where somebody removes OSDs and the rest cannot
 * hold the copies of Ceph's own pools: a user cannot know them, and they must not keep the last disks but one.
 */
export function planPoolProfile(facts: ProfileFacts, settleMs: number): ProfileStep | null {
  if (facts.osds === 0) return null;
  // An OSD that is down neither raises nor lowers the default: a pool created meanwhile would keep that size for good.
  const retainedSize = Math.min(facts.defaultSize, facts.osds + (facts.downOsds ?? 0));
  const size = facts.members >= 3 ? fullSize : Math.min(fullSize, Math.max(facts.osds, retainedSize));
  const namesOf = (desired: (pool: OwnPool) => boolean): string[] =>
    facts.ourPools.filter(desired).map(({ name }) => name);
  const tooWide = facts.givesWay === true ? namesOf((pool) => pool.size > facts.osds) : [];
  if (tooWide.length > 0) {
    const reason = `only ${counted(facts.osds, "OSD")} will remain`;
    return { size, minSize: minSizeFor(size), pools: tooWide, most: facts.osds, reason };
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

/** Whether Ceph created the pool for itself. Only such pools change their size with the pool profile. */
export function isCephsOwn(name: string, applications: readonly string[]): boolean {
  return name.startsWith(".mgr") || name === "device_health_metrics" || applications.includes("mgr");
}
