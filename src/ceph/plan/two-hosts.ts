import type { OsdNode } from "../command/commands.ts";
import { domainOfRule, minDomains, ourRules, twoHostRule } from "./failure-domain.ts";
import { fullSize, minSizeFor } from "./pool-profile.ts";

/** How a pool stores its replicas. */
export interface PoolTarget {
  readonly rule: string;
  readonly size: number;
  readonly minSize: number;
}

/** Two replicas on each of two hosts. Either host alone has `min_size` replicas, so the other one may fail. */
export const twoHostTarget: PoolTarget = { rule: twoHostRule, size: 4, minSize: 2 };
const replicasPerHost = 2;

/**
 * The name of the setting that records the operator's choice of layout. The value is `manual` if the operator has
 * chosen that new pools do not use the two-host layout, and `converted` if the operator has converted pools to that
 * layout.
 */
export const layoutSetting = "pools.layout";

export type Layout = "two-hosts" | "three-replicas";
export type PlacedOsd = Pick<OsdNode, "host" | "crushWeight" | "up" | "reweight" | "awaitsZone">;

export interface LayoutPool {
  readonly name: string;
  readonly rule: string;
  readonly size: number;
  /** True for a pool that Ceph created for itself. */
  readonly internal: boolean;
}

export interface LayoutFacts {
  readonly members: number;
  /** All OSDs that are not being removed. OSDs that are down count, because a failure never changes the layout. */
  readonly osds: readonly PlacedOsd[];
  /** The replicated pools. */
  readonly pools: readonly LayoutPool[];
  readonly defaultRule: string | null;
  readonly defaultSize: number;
  /**
   * Whether the cluster may switch to the two-host layout automatically. False if the operator has chosen another
   * layout, or while OSDs are being removed.
   */
  readonly mayEnter: boolean;
  /**
   * True if the leader switched to the two-host layout by itself only moments ago. The cluster is then probably still
   * being set up, and a third host may be about to add its disks.
   */
  readonly isProvisional: boolean;
}

export interface LayoutStep {
  readonly layout: Layout;
  /** True if the defaults for new pools change. */
  readonly defaults: boolean;
  /** The existing pools that are converted without asking. */
  readonly pools: readonly string[];
  readonly reason: string;
}

/** The number of OSDs that can hold data on each host, in the order of the hosts' names. */
export function disksByHost(osds: readonly PlacedOsd[]): Map<string, number> {
  const hosts = osds.flatMap(({ host, crushWeight, awaitsZone }) =>
    host !== null && crushWeight > 0 && !awaitsZone ? [host] : [],
  );
  const counts = new Map<string, number>();
  for (const host of hosts.sort()) counts.set(host, (counts.get(host) ?? 0) + 1);
  return counts;
}

export function fitsTwoHosts(osds: readonly PlacedOsd[]): boolean {
  const counts = [...disksByHost(osds).values()];
  return counts.length === 2 && counts.every((count) => count >= replicasPerHost);
}

/**
 * The rule and `min_size` for a pool with `size` replicas, where `rule` is the rule that the pool would get by default.
 * The two-host rule is kept only for four replicas, because it would put both replicas of a smaller pool on one host.
 */
export function targetForSize(rule: string, size: number, osds: readonly PlacedOsd[]): PoolTarget {
  if (rule !== twoHostTarget.rule) return { rule, size, minSize: minSizeFor(size) };
  if (size === twoHostTarget.size) return twoHostTarget;
  const domain = size <= disksByHost(osds).size ? "host" : "osd";
  return { rule: ourRules[domain], size, minSize: minSizeFor(size) };
}

export function targetOf(layout: Layout, osds: readonly PlacedOsd[]): PoolTarget {
  return layout === "two-hosts" ? twoHostTarget : targetForSize(twoHostTarget.rule, fullSize, osds);
}

export function isManagedRule(rule: string | null): boolean {
  return rule === twoHostTarget.rule || domainOfRule(rule) !== null;
}

/**
 * The pools that `pool convert` changes if it is given no pool names. These pools are left out, because they reflect a
 * deliberate choice of the operator:
 * - a pool with one replica, or with more than four replicas;
 * - a pool with one replica on each of two hosts;
 * - a pool with the operator's own rule.
 */
export function poolsToConvert(layout: Layout, pools: readonly LayoutPool[]): LayoutPool[] {
  return pools.filter(({ rule, size }) => {
    if (layout === "three-replicas") return rule === twoHostTarget.rule;
    if (!isManagedRule(rule) || size < 2 || size > twoHostTarget.size) return false;
    if (rule === twoHostTarget.rule) return size !== twoHostTarget.size;
    return size > 2 || rule === ourRules.osd;
  });
}

/**
 * The next automatic step into or out of the two-host layout. The defaults for new pools change with the number of
 * hosts that have disks. Existing pools change only with `pool convert`, with two exceptions:
 * - Ceph's own pools are converted automatically if no other pool needs converting.
 * - If a third host gets disks just after the two-host layout was entered (`isProvisional`), all pools are converted
 *   back, as if that layout had never been entered.
 */
export function planLayout(facts: LayoutFacts): LayoutStep | null {
  const { osds, defaultRule } = facts;
  const hosts = [...disksByHost(osds).keys()];
  const followers = (layout: Layout, all: boolean): string[] => {
    const pools = poolsToConvert(layout, facts.pools);
    return all || pools.every(({ internal }) => internal) ? pools.map(({ name }) => name) : [];
  };
  if (fitsTwoHosts(osds)) {
    const isDue =
      facts.mayEnter &&
      facts.members >= minDomains &&
      domainOfRule(defaultRule) !== null &&
      facts.defaultSize === fullSize &&
      osds.every(({ up, reweight }) => up && reweight > 0);
    if (!isDue) return null;
    const isUnused = facts.pools.every(({ internal }) => internal);
    return {
      layout: "two-hosts",
      defaults: true,
      pools: isUnused ? followers("two-hosts", false) : [],
      reason: `only ${hosts.join(" and ")} have disks, so new pools keep two replicas on each of them`,
    };
  }
  const hasGrown = hosts.length >= minDomains;
  const pools = followers("three-replicas", hasGrown && facts.isProvisional);
  const defaults = defaultRule === twoHostTarget.rule;
  if (!defaults && pools.length === 0) return null;
  const cause = hasGrown
    ? `${hosts.length} hosts have disks`
    : "there are no longer two hosts with two disks each";
  return { layout: "three-replicas", defaults, pools, reason: `${cause}, so new pools keep three replicas` };
}
