import { z } from "zod";
import type { CallOptions, CephCommands, OsdTree } from "../../ceph/command/commands.ts";
import type { SpreadPool } from "../../ceph/plan/choose-tries.ts";
import type { CrushFacts } from "../../ceph/plan/failure-domain.ts";
import { cephPerOsd, newPoolPgs } from "../../ceph/plan/placement-groups.ts";
import type { OsdId } from "../../ids/ids.ts";
import type { OsdRemoval } from "../../state/document/cluster-document.ts";

/** What the plans of failure domain and pool profile follow from, as Ceph says it now. */
export interface CrushState {
  readonly tree: OsdTree;
  readonly live: OsdTree["osds"];
  readonly defaultRule: string | null;
  readonly pools: readonly (CrushFacts["pools"][number] & SpreadPool)[];
  readonly osds: readonly (CrushFacts["osds"][number] & { readonly id: OsdId })[];
  readonly cephPools: Awaited<ReturnType<CephCommands["pools"]>>;
  /** Copies of new pools, where somebody has set them; undefined while Ceph's own default is in force. */
  readonly chosenSize: number | undefined;
  /** Whether every live OSD has reported its size: before that nobody can tell what would fit. */
  readonly sized: boolean;
  /** No pool but Ceph's own: there is next to nothing to move, and nothing that might not fit. */
  readonly unused: boolean;
}

/** Without a manager nobody answers how full the OSDs are. */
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
        return { name, size, rule: rule?.name ?? "", over: rule?.failureDomain ?? null };
      }),
    osds: live.map(({ id, host, rack }) => ({ id, host: host ?? "", rack })),
    sized: live.every((osd) => usage.some((row) => row.id === osd.id && row.sizeKiB > 0)),
    unused: cephPools.every((pool) => isCephsOwn(pool.name, pool.applications)),
  };
}

/** Without those that are taken out of Ceph for good; one that is replaced stays where it is. */
export function stayingOsds<T extends { readonly id: OsdId }>(
  osds: readonly T[],
  removals: Readonly<Record<string, OsdRemoval>>,
): T[] {
  const going = leavingOsds(removals);
  return osds.filter(({ id }) => !going.includes(id));
}

/** The OSDs that are being removed permanently, in ascending order. */
export function leavingOsds(removals: Readonly<Record<string, OsdRemoval>>): number[] {
  return Object.values(removals)
    .flatMap(({ osd, mode }) => (mode.startsWith("replace") ? [] : [osd]))
    .sort((a, b) => a - b);
}

/** OSDs that are up and in and have a host. */
export function liveOsds(tree: OsdTree): OsdTree["osds"] {
  return tree.osds.filter((osd) => osd.up && osd.reweight > 0 && osd.host !== null);
}

/** Pools that Ceph makes for itself: the only ones whose size follows the profile. */
export function isCephsOwn(name: string, applications: readonly string[]): boolean {
  return name.startsWith(".mgr") || name === "device_health_metrics" || applications.includes("mgr");
}

/** What is in force while nobody has set these options: Ceph's own defaults, but for the placement groups. */
const cephDefaults = {
  osd_pool_default_crush_rule: -1,
  osd_pool_default_size: 3,
  osd_pool_default_pg_num: newPoolPgs,
  mon_max_pg_per_osd: cephPerOsd,
} as const;

/** What new pools get, as the monitors' configuration says: a value for the monitors wins over the global one. */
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

/** What somebody has set; undefined while Ceph's own default is in force. */
async function poolChoice(
  ceph: CephCommands,
  key: keyof typeof cephDefaults,
  call: CallOptions,
): Promise<number | undefined> {
  // Asked at once they are one question to Ceph.
  const [ofMonitors, ofAll] = await Promise.all([
    ceph.configGet("mon", key, call),
    ceph.configGet("global", key, call),
  ]);
  const set = ofMonitors ?? ofAll;
  return set === undefined ? undefined : Number(set);
}
