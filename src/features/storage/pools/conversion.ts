import type { Shape } from "#api/contract/shape.ts";
import { minDomains } from "#ceph/plan/failure-domain.ts";
import {
  disksByHost,
  fitsTwoHosts,
  isManagedRule,
  type Layout,
  type LayoutFacts,
  type LayoutPool,
  layoutSetting,
  poolsToConvert,
  targetOf,
  twoHostTarget,
} from "#ceph/plan/two-hosts.ts";
import { setDefaultCopies } from "#control/crush/copy-records.ts";
import { enterTwoHostDefaults, leaveTwoHostDefaults, readLayoutFacts } from "#control/crush/pool-layout.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { counted } from "#ids/counted.ts";
import { defineJob } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { outlookOf } from "#node/outlook.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { type ConversionPlan, conversionPlan, type conversionRequest, poolEndpoints } from "./contract.ts";
import { listedPools } from "./copy-conditions.ts";
import { oneDiskText } from "./layout-conditions.ts";
import { forecastChanges, groupLimitObstacles, refuseObstacles } from "./pool-forecast.ts";
import { applyTarget, layoutContextOf, targetChanges } from "./pool-target.ts";
import { noPool } from "./pools.ts";

const callMs = 30_000;

export interface ConversionPreview {
  readonly plan: ConversionPlan;
  readonly obstacles: readonly string[];
}

/** What `pool convert` would do. It changes nothing. Throws OSD_NEEDED, NOT_FOUND, NOT_READY, USAGE. */
export async function previewConversion(
  cluster: KnowsMembers & Pick<MemberContext, "deps">,
  request: Shape<typeof conversionRequest>,
  signal: AbortSignal,
): Promise<ConversionPreview> {
  const { placement } = cluster.deps.cephNode;
  const call = { deadlineMs: callMs, signal };
  const facts = await readLayoutFacts(commandsOf(cluster), layoutContextOf(cluster), call);
  const layout = suitableLayout(facts);
  const target = targetOf(layout, facts.osds);
  const snapshot = await placement.read(call);
  const missing = request.pools.find((name) => !snapshot.pools.some((pool) => pool.name === name));
  if (missing !== undefined) throw noPool(missing);
  const isEverything = request.pools.length === 0;
  const pools = isEverything ? poolsToConvert(layout, facts.pools) : namedPools(layout, request.pools, facts);
  const changes = pools.flatMap(({ name }) => targetChanges(name, target));
  const forecast = await forecastChanges(placement, snapshot, changes, call);
  const { after } = forecast;
  const obstacles = [
    ...forecast.obstacles,
    ...(await groupLimitObstacles(commandsOf(cluster), forecast, call)),
  ];
  const converted = after.pools.filter((pool) => pools.some(({ name }) => name === pool.name));
  const hasTwoHostDefaults =
    facts.defaultRule === twoHostTarget.rule && facts.defaultSize === twoHostTarget.size;
  const changesDefaults =
    layout === "two-hosts" ? isManagedRule(facts.defaultRule) && !hasTwoHostDefaults : hasTwoHostDefaults;
  const lacksWitness = layout === "two-hosts" && facts.members < minDomains;
  const plan: ConversionPlan = {
    layout,
    crush_rule: target.rule,
    size: target.size,
    min_size: target.minSize,
    default: isEverything && changesDefaults,
    pools: pools.map(({ name, size, rule }) => ({ pool: name, from: size, from_rule: rule })),
    warnings: lacksWitness
      ? ["add a third node (it needs no disk); until then, the failure of one host can stop Ceph's monitors"]
      : [],
    outlook: outlookOf({ ...after, pools: converted }, forecast.losses),
  };
  return { plan, obstacles };
}

function suitableLayout({ osds }: LayoutFacts): Layout {
  const disks = disksByHost(osds);
  if (disks.size >= minDomains) return "three-replicas";
  if (fitsTwoHosts(osds)) return "two-hosts";
  throw new MicrocephError(
    "OSD_NEEDED",
    disks.size === 2
      ? oneDiskText(disks)
      : `pools can be converted only when two hosts have two disks each, but the cluster has disks on ${counted(disks.size, "host")}`,
  );
}

/** A named pool that has the layout already is skipped. */
function namedPools(layout: Layout, names: readonly string[], facts: LayoutFacts): LayoutPool[] {
  const own = names.find(
    (name) => !facts.pools.some((pool) => pool.name === name && isManagedRule(pool.rule)),
  );
  if (own !== undefined) {
    throw new MicrocephError(
      "USAGE",
      `pool ${own} is erasure-coded or has a custom CRUSH rule, so it is not converted`,
    );
  }
  const named = facts.pools.filter(({ name }) => names.includes(name));
  if (layout === "three-replicas") return poolsToConvert(layout, named);
  const wider = named.find(({ size }) => size > twoHostTarget.size);
  if (wider !== undefined) {
    const remedy = `microceph pool set-rf --size ${twoHostTarget.size} ${wider.name}`;
    throw new MicrocephError(
      "USAGE",
      `pool ${wider.name} keeps ${wider.size} copies; to reduce that number, first run: ${remedy}`,
    );
  }
  return named.filter(({ rule, size }) => rule !== twoHostTarget.rule || size !== twoHostTarget.size);
}

/** Throws OSD_NEEDED or CONVERSION_UNCONFIRMED if the conversion must not be made. */
export function checkConversion({ plan, obstacles }: ConversionPreview, confirmed: boolean): void {
  refuseObstacles(obstacles);
  if (plan.layout === "three-replicas" && plan.pools.length > 0 && !confirmed) {
    const names = listedPools(plan.pools.map(({ pool }) => pool));
    throw new MicrocephError("CONVERSION_UNCONFIRMED", `${names} would keep three copies instead of four`);
  }
}

/** The job of `pool convert`. Its request is the plan that was checked, so it converts the same pools after a crash. */
export const convertPoolsJob = defineJob({
  kind: "pool.convert",
  request: conversionPlan,
  result: poolEndpoints.convertPools.result,
  needs: "ceph",
  run: async (plan, { cluster, ceph, signal, report }) => {
    const call = { deadlineMs: callMs, signal };
    const isManual = !plan.default && cluster.document.view().settings[layoutSetting] === "manual";
    if (plan.layout === "two-hosts" && !isManual) cluster.document.setSetting(layoutSetting, "converted");
    if (plan.default && plan.layout === "two-hosts") {
      await enterTwoHostDefaults(ceph, call);
      await setDefaultCopies(ceph, twoHostTarget, undefined, call);
    } else if (plan.default) {
      await leaveTwoHostDefaults(ceph, call);
    }
    const target = { rule: plan.crush_rule, size: plan.size, minSize: plan.min_size };
    for (const [index, { pool }] of plan.pools.entries()) {
      report(Math.floor((100 * index) / plan.pools.length), `converting ${pool}`);
      await applyTarget(ceph, pool, target, call);
    }
    return plan;
  },
});
