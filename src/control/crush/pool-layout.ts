import { z } from "zod";
import type { CallOptions, CephCommands, CrushRule, Pool } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import { applyCrushEdits, stepSource } from "#ceph/placement/crush-source-edit.ts";
import { ruleChanges, twoHostSteps } from "#ceph/placement/managed-rules.ts";
import { crushSettings, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import { domainOfRule, minDomains, ourRules } from "#ceph/plan/failure-domain.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { defaultClassOf, inClass } from "#ceph/plan/rule-names.ts";
import {
  fitsTwoHosts,
  type LayoutFacts,
  type LayoutPool,
  layoutSetting,
  planLayout,
  twoHostTarget,
} from "#ceph/plan/two-hosts.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PlannerDeps } from "../engine/planner-deps.ts";
import { poolDefault, stayingOsds } from "./crush-facts.ts";

/**
 * The inputs, other than Ceph's own state, for deciding whether pools use the two-host layout. Both the leader's
 * planners and ordinary members can supply these inputs.
 */
export interface LayoutContext extends Pick<PlannerDeps, "setting" | "removals"> {
  readonly members: () => { readonly length: number };
}

/** The two-host rule in CRUSH syntax. */
export const twoHostRuleSource: readonly string[] = twoHostSteps(null).map(stepSource);

const reporterLevel = "mon_osd_reporter_subtree_level";

/** Creates one of the rules that MicroCeph manages, unless it exists. Returns its ID. */
export async function ensureRule(ceph: CephCommands, name: string, call: CallOptions): Promise<number> {
  // The default rules and the two-host rule are created without a device class, and are restricted to one later.
  const domain = domainOfRule(name);
  if (domain !== null) return ceph.createReplicatedRule(name, domain, call);
  if (name === twoHostTarget.rule) return ceph.createRuleFromSteps(name, twoHostRuleSource, call);
  let rules = await ceph.crushRules(call);
  if (!rules.some((rule) => rule.name === name)) {
    await applyCrushEdits(ceph, ruleChanges(name, defaultClassOf(rules)), call);
    rules = await ceph.crushRules(call);
  }
  const id = rules.find((rule) => rule.name === name)?.id;
  if (id === undefined) throw new MicrocephError("NOT_FOUND", `there is no CRUSH rule ${name}`);
  return id;
}

/** Makes new pools keep two replicas on each host, including pools that Ceph or the operator creates. Idempotent. */
export async function enterTwoHostDefaults(ceph: CephCommands, call: CallOptions): Promise<void> {
  const rule = await ensureRule(ceph, twoHostTarget.rule, call);
  // By default, Ceph marks an OSD down only after OSDs on two other hosts have reported it. With two storage hosts
  // there is only one other host, so make Ceph count the reporting OSDs instead of their hosts.
  const levels = await Promise.all(["mon", "global"].map((who) => ceph.configGet(who, reporterLevel, call)));
  if (levels.every((level) => level === undefined)) await ceph.configSet("mon", reporterLevel, "osd", call);
  await ceph.configSet("global", "osd_pool_default_crush_rule", String(rule), call);
  await ceph.configSet("global", "osd_pool_default_size", String(twoHostTarget.size), call);
}

/**
 * Undoes `enterTwoHostDefaults`, if the two-host rule is the default rule. The default failure domain becomes `osd`,
 * and is later widened as in any other cluster. The default rule is changed last, so an interrupted call can be
 * repeated.
 */
export async function leaveTwoHostDefaults(ceph: CephCommands, call: CallOptions): Promise<void> {
  if ((await defaultRuleName(ceph, call)) !== twoHostTarget.rule) return;
  if ((await ceph.configGet("mon", reporterLevel, call)) === "osd") {
    await ceph.configRemove("mon", reporterLevel, call);
  }
  if ((await ceph.configGet("global", "osd_pool_default_size", call)) === String(twoHostTarget.size)) {
    await ceph.configRemove("global", "osd_pool_default_size", call);
  }
  const rule = await ensureRule(ceph, ourRules.osd, call);
  await ceph.configSet("global", "osd_pool_default_crush_rule", String(rule), call);
}

/** The rule of new pools; null if Ceph chooses it. */
export async function defaultRuleName(ceph: CephCommands, call: CallOptions): Promise<string | null> {
  const [id, rules] = await Promise.all([
    poolDefault(ceph, "osd_pool_default_crush_rule", call),
    ceph.crushRules(call),
  ]);
  return rules.find((rule) => rule.id === id)?.name ?? null;
}

const upmapped = z.array(z.object({ pgid: z.string().regex(/^\d{1,10}\.[0-9a-f]{1,8}$/) })).max(1_000_000);
const upmapsSchema = z.object({ pg_upmap: upmapped, pg_upmap_items: upmapped });

/**
 * Removes a pool's upmaps (its exceptions to CRUSH) after its rule has changed. The balancer created the upmaps for the
 * previous rule, and Ceph would keep them even if they put three of four replicas on one host. The balancer later
 * creates new upmaps.
 */
export async function dropUpmaps(ceph: CephCommands, poolId: number, call: CallOptions): Promise<void> {
  const map = await query(ceph, ["osd", "dump"], upmapsSchema, call);
  const entries = { "rm-pg-upmap": map.pg_upmap, "rm-pg-upmap-items": map.pg_upmap_items };
  for (const [verb, groups] of Object.entries(entries)) {
    for (const { pgid } of groups.filter((group) => group.pgid.startsWith(`${poolId}.`))) {
      await ceph.run(["osd", verb, pgid], call);
    }
  }
}

export function layoutPools(pools: readonly Pool[], rules: readonly CrushRule[]): LayoutPool[] {
  return pools
    .filter(({ erasure }) => !erasure)
    .map(({ name, size, crushRule, applications }) => ({
      name,
      size,
      rule: rules.find(({ id }) => id === crushRule)?.name ?? String(crushRule),
      internal: isCephsOwn(name, applications),
    }));
}

export function mayEnterTwoHosts({ setting, removals }: LayoutContext): boolean {
  return (
    setting(layoutSetting) !== "manual" &&
    parseDomainSpec(setting(crushSettings.spec)).level !== "osd" &&
    Object.keys(removals()).length === 0
  );
}

/**
 * Reads the facts that decide whether pools should enter or leave the two-host layout. The field `isProvisional` means
 * that the cluster has only just entered that layout. Only the leader's planner knows this, so the field is always
 * false here.
 */
export async function readLayoutFacts(
  ceph: CephCommands,
  context: LayoutContext,
  call: CallOptions,
): Promise<LayoutFacts> {
  const [tree, pools, rules, defaultRule, defaultSize] = await Promise.all([
    ceph.osdTree(call),
    ceph.pools(call),
    ceph.crushRules(call),
    defaultRuleName(ceph, call),
    poolDefault(ceph, "osd_pool_default_size", call),
  ]);
  return {
    members: context.members().length,
    osds: stayingOsds(inClass(tree.osds, defaultClassOf(rules)), context.removals()),
    pools: layoutPools(pools, rules),
    defaultRule,
    defaultSize,
    mayEnter: mayEnterTwoHosts(context),
    isProvisional: false,
  };
}

/**
 * Whether the leader is about to switch new pools into or out of the two-host layout, which takes a few seconds. A
 * caller should not create a pool until that switch is done.
 */
export async function isLayoutChanging(
  ceph: CephCommands,
  context: LayoutContext,
  call: CallOptions,
): Promise<boolean> {
  if (context.members().length < minDomains) return false;
  const { osds } = await ceph.osdTree(call);
  const size = await poolDefault(ceph, "osd_pool_default_size", call);
  if (!fitsTwoHosts(osds) && size !== twoHostTarget.size) return false;
  return planLayout(await readLayoutFacts(ceph, context, call))?.defaults === true;
}
