import { counted } from "#ids/counted.ts";
import {
  type CrushFacts,
  type CrushLimits,
  type CrushPlan,
  type CrushStep,
  type FailureDomain,
  isNarrower,
  minDomains,
  planFailureDomain,
} from "./failure-domain.ts";
import { inClass, type RuleShape } from "./rule-names.ts";

/**
 * A pool that has its own device class or is erasure-coded. Its rule is a managed rule, but not one of the default
 * rules.
 */
export interface ClassPool {
  readonly name: string;
  readonly size: number;
  readonly shape: RuleShape;
}

export interface ClassFacts extends CrushFacts {
  readonly osds: readonly (CrushFacts["osds"][number] & { readonly deviceClass: string | null })[];
  readonly defaultClass: string | null;
  readonly classPools: readonly ClassPool[];
  /**
   * The device classes of the OSDs that are being removed. This applies if the operator has confirmed that the removal
   * may narrow failure domains (`givesWay`). Only pools of these classes may then get a narrower failure domain.
   */
  readonly leavingClasses?: readonly (string | null)[];
}

/**
 * Plans the next change of the failure domain of any managed pool. Hosts and racks are counted per device class. For
 * the default rules, only OSDs of the default class count. For every other managed pool, only OSDs of that pool's class
 * count.
 */
export function planDomains(facts: ClassFacts, limits: CrushLimits): CrushPlan {
  const givesWay = (deviceClass: string | null): boolean =>
    facts.givesWay === true && (deviceClass === null || facts.leavingClasses?.includes(deviceClass) === true);
  const plan = planFailureDomain(
    { ...facts, givesWay: givesWay(facts.defaultClass), osds: inClass(facts.osds, facts.defaultClass) },
    limits,
  );
  const withStep = (next: CrushStep): CrushPlan => ({ ...plan, next, reasons: [next.reason] });

  // One removal of OSDs can leave several device classes with only two hosts. The pools of all those classes get their
  // narrower failure domain in one step, so that the placement model evaluates the changes together.
  const cramped = facts.classPools.filter(
    (pool) => givesWay(pool.shape.deviceClass ?? facts.defaultClass) && isCramped(facts, pool),
  );
  const [first] = cramped;
  if (first !== undefined) {
    if (plan.next?.to === "osd")
      return withStep({ ...plan.next, pools: [...plan.next.pools, ...namesOf(cramped)] });
    const reason = `the confirmed removal leaves ${placesText(facts, first, first.shape.domain)}`;
    return withStep({
      from: first.shape.domain,
      to: "osd",
      pools: namesOf(cramped),
      reason,
      keepsDefault: true,
    });
  }
  if (plan.next !== null) return plan;

  const due = facts.classPools.flatMap((pool) => {
    const to = dueLevel(facts, pool);
    return to === null ? [] : [{ pool, to }];
  });
  const [leading] = due;
  if (leading === undefined || facts.stableMs < limits.settleMs) return plan;
  const { pool, to } = leading;
  const from = pool.shape.domain;
  const alike = due.filter((other) => other.to === to && other.pool.shape.domain === from);
  const reason = isNarrower(to, from)
    ? `an operator set the failure domain to ${to}`
    : `there are ${placesText(facts, pool, to)}`;
  return withStep({ from, to, pools: namesOf(alike.map((one) => one.pool)), reason, keepsDefault: true });
}

/**
 * Whether a pool has too few hosts or racks for its failure domain. Erasure-coded pools are never narrowed for
 * a removal, because one host could then hold too many of their shards.
 */
function isCramped(facts: ClassFacts, pool: ClassPool): boolean {
  const { erasure, domain } = pool.shape;
  return !erasure && domain !== "osd" && placesOf(facts, pool, domain) < Math.min(minDomains, pool.size);
}

/** The failure domain that a pool should change to; null if the pool keeps its failure domain. */
function dueLevel(facts: ClassFacts, pool: ClassPool): FailureDomain | null {
  const { level, downgrade } = facts.spec;
  const { domain, pairs } = pool.shape;
  const widest = level === "auto" ? "rack" : level;
  if (isNarrower(widest, domain)) {
    // The failure domain of an erasure-coded pool is never narrowed below `host`, because the pool was created to
    // survive the failure of a host.
    const narrower = pool.shape.erasure ? "host" : widest;
    return downgrade && narrower !== domain ? narrower : null;
  }
  const wider = (["rack", "host"] as const).filter(
    (to) => !isNarrower(widest, to) && (isNarrower(domain, to) || pairs !== undefined),
  );
  return wider.find((to) => placesOf(facts, pool, to) >= Math.max(minDomains, pool.size)) ?? null;
}

/**
 * The number of hosts or racks that have OSDs of the pool's device class. The number of racks is 0 if any such OSD is
 * outside all racks, because a rule over racks would give that OSD no data.
 */
function placesOf(facts: ClassFacts, { shape }: ClassPool, level: FailureDomain): number {
  const osds = inClass(facts.osds, shape.deviceClass ?? facts.defaultClass);
  const places = new Set(osds.map(({ host, rack }) => (level === "rack" ? rack : host)));
  return places.has(null) ? 0 : places.size;
}

function placesText(facts: ClassFacts, pool: ClassPool, level: FailureDomain): string {
  const deviceClass = pool.shape.deviceClass ?? facts.defaultClass;
  return `${deviceClass === null ? "" : `${deviceClass} `}OSDs on ${counted(placesOf(facts, pool, level), level)}`;
}

function namesOf(pools: readonly ClassPool[]): string[] {
  return pools.map(({ name }) => name);
}
