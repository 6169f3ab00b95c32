import { counted } from "#ids/counted.ts";
import type { DomainSpec } from "./crush-spec.ts";

/** The CRUSH levels over which replicas are spread, from narrowest to widest. */
export type FailureDomain = "osd" | "host" | "rack";

/** The default rules. `rule-names.ts` describes the other managed rules. */
export const ourRules: Readonly<Record<FailureDomain, string>> = {
  osd: "microceph_auto_osd",
  host: "microceph_auto_host",
  rack: "microceph_auto_rack",
};

/**
 * The name of the CRUSH rule for clusters with two storage hosts. Unlike the default rules, it is never widened to
 * another failure domain (see `two-hosts.ts`).
 */
export const twoHostRule = "microceph_two_hosts";

export interface CrushFacts {
  /** The name of the rule for new pools; null if Ceph's own default applies. */
  readonly defaultRule: string | null;
  readonly spec: DomainSpec;
  /**
   * True while OSDs are being removed and the operator has confirmed that their removal may narrow the failure domain.
   */
  readonly givesWay?: boolean;
  readonly pools: readonly { readonly name: string; readonly rule: string; readonly size: number }[];
  /** The OSDs that are up, in and not being removed, with their host and rack buckets. */
  readonly osds: readonly {
    readonly host: string;
    readonly rack: string | null;
  }[];
  /** The names of the members, by the names of their host buckets. */
  readonly names?: ReadonlyMap<string, string> | undefined;
  /** Milliseconds for which the set of hosts with OSDs, and their racks, have not changed. */
  readonly stableMs: number;
}

export interface CrushLimits {
  /** How long the set of hosts must be unchanged before the failure domain is widened. */
  readonly settleMs: number;
}

export interface CrushStep {
  readonly from: FailureDomain;
  readonly to: FailureDomain;
  /** The managed pools that change to the new failure domain. */
  readonly pools: readonly string[];
  readonly reason: string;
  /** True if only the listed pools change, and new pools keep their failure domain. */
  readonly keepsDefault?: true;
}

export interface CrushPlan {
  readonly current: FailureDomain | null;
  readonly next: CrushStep | null;
  readonly reasons: readonly string[];
}

const levels: readonly FailureDomain[] = ["osd", "host", "rack"];
/** Replicas are spread over hosts or racks once this many of them have OSDs. */
export const minDomains = 3;

/** How many hosts or racks must remain for replicas to stay spread over them. `sizes` are the pools' sizes. */
export function domainsToKeep(sizes: readonly number[]): number {
  return Math.min(minDomains, Math.max(1, ...sizes));
}

/**
 * Plans the next change of the failure domain. Automatic changes only widen the failure domain:
 * - from `osd` to `host` once three hosts have OSDs;
 * - from `host` to `rack` once three racks have OSDs and every host is in a rack.
 *
 * The placement model checks separately that the data fits. A node's failure never changes a rule; the node's OSDs are
 * merely not counted. A pool with more replicas than there are failure domains keeps its rule, and the other pools
 * change without it.
 *
 * An operator can request another level, and must confirm a narrower level. If the operator confirmed it as part of
 * removing OSDs, the narrower level lasts only until there are enough hosts again.
 */
export function planFailureDomain(facts: CrushFacts, limits: CrushLimits): CrushPlan {
  const current = domainOfRule(facts.defaultRule);
  const stay = (...reasons: string[]): CrushPlan => ({ current, next: null, reasons });
  if (facts.defaultRule === twoHostRule)
    return stay("two hosts have disks, so new pools keep two replicas on each");
  if (current === null)
    return stay(`the default CRUSH rule ${facts.defaultRule ?? "(none)"} is not managed by MicroCeph Mesh`);
  const { spec } = facts;
  const ours = facts.pools.filter((pool) => domainOfRule(pool.rule) !== null);
  const step = (to: FailureDomain, pools: CrushFacts["pools"], reason: string): CrushPlan => ({
    current,
    next: { from: current, to, pools: pools.map((pool) => pool.name), reason },
    reasons: [reason],
  });
  const down = (to: FailureDomain, reason: string): CrushPlan =>
    step(
      to,
      ours.filter((pool) => pool.rule !== ourRules[to]),
      reason,
    );
  if (facts.givesWay && current !== "osd") {
    const left = bucketsOf(facts.osds, current).size;
    const needed = domainsToKeep(ours.map(({ size }) => size));
    if (left < needed)
      return down(
        "osd",
        `an operator confirmed a disk removal that leaves OSDs on only ${counted(left, current)}`,
      );
  }
  /**
   * Widens the failure domain of the pools that an earlier change skipped, if there are now enough hosts or racks for
   * their replicas.
   */
  const late = (): CrushPlan | null => {
    const { size: count } = bucketsOf(facts.osds, current);
    const narrower = ours.filter(
      ({ rule, size }) => size <= count && isNarrower(domainOfRule(rule) ?? current, current),
    );
    const { length } = narrower;
    return length === 0 ? null : step(current, narrower, `OSDs are running on ${counted(count, current)}`);
  };
  const wider = levels[levels.indexOf(current) + 1] ?? null;
  const to = spec.level === "auto" ? wider : spec.level;
  if (to === null) return late() ?? stay("the failure domain is already rack, which is the widest level");
  if (to === current) return late() ?? stay(`an operator set the failure domain to ${current}`);
  if (isNarrower(to, current)) {
    return spec.downgrade
      ? down(to, `an operator set the failure domain to ${to}`)
      : stay(
          `the change of the failure domain from ${current} to ${to} needs confirmation, because the cluster would tolerate fewer failures`,
        );
  }
  const count = bucketsOf(facts.osds, to).size;
  // A cluster without zones gets its own message. The general message would say "0 racks", which reads like an outage.
  if (count === 0 && to === "rack" && spec.level === "auto")
    return late() ?? stay("the failure domain remains host, because no running OSD is in a zone");
  if (count < minDomains)
    return (
      late() ??
      stay(`OSDs are running on ${counted(count, to)}, but at least ${minDomains} ${to}s are needed`)
    );
  const without = to === "rack" ? facts.osds.find(({ rack }) => rack === null) : undefined;
  if (without)
    return (
      late() ??
      stay(
        `${facts.names?.get(without.host) ?? without.host} has no zone, so replicas cannot be spread over racks (each zone is a rack in Ceph)`,
      )
    );
  if (facts.stableMs < limits.settleMs)
    return stay(
      `the set of ${to}s with OSDs has just changed; the failure domain is updated when that set has stopped changing`,
    );
  // The change includes pools that an earlier change skipped. A pool whose failure domain is already wider than `to` is
  // not narrowed.
  const pools = ours.filter(({ rule, size }) => isNarrower(domainOfRule(rule) ?? to, to) && size <= count);
  return step(to, pools, `OSDs are running on ${counted(count, to)}`);
}

/** Whether a step spreads over hosts the copies that could share a host. Such a step needs no consent. */
export function reachesHosts({ from, to }: Pick<CrushStep, "from" | "to">): boolean {
  return to === "host" && from !== "rack";
}

export function isNarrower(level: FailureDomain, than: FailureDomain): boolean {
  return levels.indexOf(level) < levels.indexOf(than);
}

export function bucketsOf(osds: CrushFacts["osds"], level: FailureDomain): Set<string> {
  return new Set(osds.flatMap(({ host, rack }) => (level === "rack" ? rack : host) ?? []));
}

/** The failure domain of one of our rules, null for any other rule. */
export function domainOfRule(name: string | null): FailureDomain | null {
  if (name === ourRules.osd) return "osd";
  if (name === ourRules.host) return "host";
  return name === ourRules.rack ? "rack" : null;
}
