import { z } from "zod";
import type { CallOptions, CephCommands, OsdTree } from "#ceph/command/commands.ts";
import type { SpreadPool } from "#ceph/plan/choose-tries.ts";
import type { ClassFacts } from "#ceph/plan/class-domains.ts";
import type { DomainSpec } from "#ceph/plan/crush-spec.ts";
import { type CrushFacts, domainOfRule } from "#ceph/plan/failure-domain.ts";
import { cephPerOsd, newPoolPgs } from "#ceph/plan/placement-groups.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { defaultClassOf, ruleShape } from "#ceph/plan/rule-names.ts";
import type { OsdId } from "#ids/ids.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";

/** Ceph's CRUSH tree, rules and pools. The leader plans the failure domain and the default pool size from them. */
export interface CrushState extends Pick<ClassFacts, "defaultClass" | "classPools"> {
  readonly tree: OsdTree;
  readonly live: OsdTree["osds"];
  readonly defaultRule: string | null;
  readonly pools: readonly (CrushFacts["pools"][number] & SpreadPool)[];
  readonly osds: readonly (ClassFacts["osds"][number] & { readonly id: OsdId })[];
  readonly cephPools: Awaited<ReturnType<CephCommands["pools"]>>;
  /** The configured number of replicas for new pools; undefined while Ceph's own default applies. */
  readonly chosenSize: number | undefined;
  /** Whether every live OSD has reported its size. Until then, it is unknown how much data would fit. */
  readonly sized: boolean;
  /** True if only Ceph's own pools exist, so that a change moves almost no data and always fits. */
  readonly unused: boolean;
}

/** Reads the `CrushState`. This needs a manager, because only a manager reports how full the OSDs are. */
export async function readCrush(
  ceph: CephCommands,
  call: CallOptions,
): Promise<CrushState | "no OSDs" | "no manager"> {
  const tree = await ceph.osdTree(call);
  const live = liveOsds(tree);
  if (live.length === 0) return "no OSDs";
  if (!(await ceph.mgrStat(call)).available) return "no manager";
  const [usage, rules, cephPools, defaultRule, chosenSize] = await Promise.all([
    ceph.osdDf(call),
    ceph.crushRules(call),
    ceph.pools(call),
    poolDefault(ceph, "osd_pool_default_crush_rule", call),
    poolChoice(ceph, "osd_pool_default_size", call),
  ]);
  const ruleOf = new Map(rules.map((rule) => [rule.id, rule]));
  return {
    tree,
    live,
    cephPools,
    chosenSize,
    defaultRule: ruleOf.get(defaultRule)?.name ?? null,
    pools: cephPools
      .filter((pool) => !pool.erasure)
      .map(({ name, size, crushRule }) => {
        const rule = ruleOf.get(crushRule);
        return {
          name,
          size,
          rule: rule?.name ?? "",
          over: rule?.failureDomain ?? null,
          deviceClass: rule?.deviceClass ?? null,
        };
      }),
    defaultClass: defaultClassOf(rules),
    classPools: cephPools.flatMap(({ name, size, crushRule }) => {
      const rule = ruleOf.get(crushRule)?.name ?? "";
      const shape = domainOfRule(rule) === null ? ruleShape(rule) : null;
      return shape === null ? [] : [{ name, size, shape }];
    }),
    osds: live.map(({ id, host, rack, deviceClass }) => ({ id, host: host ?? "", rack, deviceClass })),
    sized: live.every((osd) => usage.some((row) => row.id === osd.id && row.sizeKiB > 0)),
    unused: cephPools.every((pool) => isCephsOwn(pool.name, pool.applications)),
  };
}

/**
 * Whether an existing pool, or the default rule for new pools, has a failure domain wider than `host`, such as `rack`.
 */
export function needsRacks({ defaultRule, pools, classPools }: CrushState): boolean {
  return (
    domainOfRule(defaultRule) === "rack" ||
    pools.some(({ over }) => over !== null && over !== "osd" && over !== "host") ||
    classPools.some(({ shape }) => shape.domain === "rack")
  );
}

/**
 * Omits the OSDs that are being removed permanently. An OSD that is being replaced keeps its position, and is included.
 */
export function stayingOsds<T extends { readonly id: OsdId }>(
  osds: readonly T[],
  removals: Readonly<Record<string, OsdRemoval>>,
): T[] {
  const leaving = leavingOsds(removals);
  return osds.filter(({ id }) => !leaving.includes(id));
}

/** The OSDs that are being removed permanently, in ascending order. */
export function leavingOsds(removals: Readonly<Record<string, OsdRemoval>>): number[] {
  return Object.values(removals)
    .flatMap(({ osd, mode }) => (mode.startsWith("replace") ? [] : [osd]))
    .sort((a, b) => a - b);
}

/** The device classes of these OSDs, whether they are up or down. */
export function classesOfOsds({ tree }: Pick<CrushState, "tree">, ids: readonly number[]): (string | null)[] {
  return tree.osds.filter(({ id }) => ids.includes(id)).map(({ deviceClass }) => deviceClass);
}

/**
 * Checks the OSD removals for which the operator has agreed to narrow the failure domain. `givesWay` is true if at
 * least one of these removals is pending. `leavingClasses` lists the device classes of the OSDs that they remove.
 */
export function confirmedRemoval(
  state: Pick<CrushState, "tree">,
  { giveWayTo = [] }: Pick<DomainSpec, "giveWayTo">,
  removals: Readonly<Record<string, OsdRemoval>>,
): Required<Pick<ClassFacts, "givesWay" | "leavingClasses">> {
  const osds = giveWayTo.flatMap((uuid) => removals[uuid]?.osd ?? []);
  return { givesWay: osds.length > 0, leavingClasses: classesOfOsds(state, osds) };
}

/** The OSDs that are up, in, and below a host that can take data. */
export function liveOsds(tree: OsdTree): OsdTree["osds"] {
  return tree.osds.filter((osd) => osd.up && osd.reweight > 0 && osd.host !== null && !osd.awaitsZone);
}

/**
 * The value that is assumed for each of these Ceph options while the option is not configured. The values are Ceph's
 * own defaults, except for `osd_pool_default_pg_num`.
 */
const cephDefaults = {
  osd_pool_default_crush_rule: -1,
  osd_pool_default_size: 3,
  osd_pool_default_pg_num: newPoolPgs,
  mon_max_pg_per_osd: cephPerOsd,
} as const;

/** A default for new pools, from the monitors' configuration. A value in the section `mon` overrides the global one. */
export async function poolDefault(
  ceph: CephCommands,
  key: keyof typeof cephDefaults,
  call: CallOptions,
): Promise<number> {
  const chosen = await poolChoice(ceph, key, call);
  if (chosen !== undefined || key !== "mon_max_pg_per_osd") return chosen ?? cephDefaults[key];
  // This default depends on the release.
  const help = await ceph.run(["config", "help", key], call);
  return z.object({ default: z.int().positive() }).safeParse(help).data?.default ?? cephDefaults[key];
}

/** The configured value of an option; undefined while Ceph's own default applies. */
export async function poolChoice(
  ceph: CephCommands,
  key: keyof typeof cephDefaults,
  call: CallOptions,
): Promise<number | undefined> {
  // Concurrent reads of the configuration share one request to Ceph.
  const [monitorValue, globalValue] = await Promise.all([
    ceph.configGet("mon", key, call),
    ceph.configGet("global", key, call),
  ]);
  const value = monitorValue ?? globalValue;
  return value === undefined ? undefined : Number(value);
}
