import type { CrushRule, OsdNode, Pool } from "../command/commands.ts";
import { domainOfRule, minDomains } from "./failure-domain.ts";
import { inClass, ruleShape } from "./rule-names.ts";
import { twoHostTarget } from "./two-hosts.ts";

/** Pools that may store several replicas on one host, although other hosts have disks too. */
export interface SharedHosts {
  readonly pools: readonly string[];
  /** The number of hosts with OSDs. */
  readonly hosts: number;
  /**
   * The cause, which determines the remedy:
   * - `domain`: the failure domain could be wider.
   * - `rule`: the pools use an operator's rule that allows this. The named rule would keep the replicas apart.
   * - `hosts`: there are too few hosts to keep the replicas apart.
   * - `class`: too few hosts have disks of the pools' device class.
   */
  readonly mendedBy: "domain" | "hosts" | "class" | { readonly rule: string | null };
}

type LiveOsd = Pick<OsdNode, "host"> & Partial<Pick<OsdNode, "deviceClass">>;

/**
 * Finds the pools whose CRUSH rules allow several replicas on one host. The result describes what the rules allow, and
 * not where the data is now. `osds` are the OSDs that are up and in. Hosts are counted separately for each device
 * class.
 */
export function sharedHosts(
  pools: readonly Pool[],
  rules: readonly CrushRule[],
  osds: readonly LiveOsd[],
): SharedHosts[] {
  const byClass = Map.groupBy(pools, (pool) => rules.find(({ id }) => id === pool.crushRule)?.deviceClass);
  const hostsOf = (some: readonly LiveOsd[]): number => new Set(some.map(({ host }) => host)).size;
  return [...byClass].flatMap(([deviceClass, classPools]): SharedHosts[] => {
    const classRules = rules.filter((rule) => rule.deviceClass === deviceClass);
    const classOsds = inClass(osds, deviceClass);
    const hosts = hostsOf(classOsds);
    if (hosts >= Math.min(minDomains, hostsOf(osds))) return sharedInClass(classPools, classRules, classOsds);
    const loose = classPools.filter(({ size, crushRule }) => {
      const rule = rules.find(({ id }) => id === crushRule);
      return (
        size > 1 &&
        rule?.failureDomain === "osd" &&
        rule.name !== twoHostTarget.rule &&
        !ruleShape(rule.name)?.pairs
      );
    });
    return loose.length === 0 ? [] : [{ pools: loose.map(nameOf), hosts, mendedBy: "class" }];
  });
}

function sharedInClass(
  pools: readonly Pool[],
  rules: readonly CrushRule[],
  osds: readonly LiveOsd[],
): SharedHosts[] {
  const perHost = new Map<string | null, number>();
  for (const { host } of osds) perHost.set(host, (perHost.get(host) ?? 0) + 1);
  const hosts = perHost.size;
  const most = Math.max(0, ...perHost.values());
  const ruleOf = (pool: Pool): CrushRule | undefined => rules.find(({ id }) => id === pool.crushRule);
  const loose = pools.filter(
    (pool) =>
      !pool.erasure &&
      pool.size > 1 &&
      ruleOf(pool)?.failureDomain === "osd" &&
      ruleOf(pool)?.name !== twoHostTarget.rule,
  );
  const enough = loose.filter(({ size }) => hosts >= Math.max(minDomains, size) && most > 1);
  const isOurs = (pool: Pool): boolean => ruleShape(ruleOf(pool)?.name ?? "") !== null;
  const apart = rules
    .filter(({ name, failureDomain }) => failureDomain === "host" && !ruleShape(name)?.erasure)
    .sort((a, b) => Number(domainOfRule(b.name) !== null) - Number(domainOfRule(a.name) !== null));
  const found: SharedHosts[] = [
    { pools: enough.filter(isOurs).map(nameOf), hosts, mendedBy: "domain" },
    {
      pools: enough.filter((pool) => !isOurs(pool)).map(nameOf),
      hosts,
      mendedBy: { rule: apart[0]?.name ?? null },
    },
    {
      pools: loose.filter((pool) => !enough.includes(pool) && hosts > 1 && most >= pool.size).map(nameOf),
      hosts,
      mendedBy: "hosts",
    },
  ];
  return found.filter((one) => one.pools.length > 0);
}

const nameOf = ({ name }: Pool): string => name;
