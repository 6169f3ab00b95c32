import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { applyChanges, type Change, type CrushEdit, ruleNamed } from "#ceph/placement/changes.ts";
import { applyCrushEdits } from "#ceph/placement/crush-source-edit.ts";
import { domainsOf } from "#ceph/placement/crush-tree.ts";
import { defaultClassIn, ruleChanges } from "#ceph/placement/managed-rules.ts";
import { readReported } from "#ceph/placement/read-reported.ts";
import type { PlacementSnapshot, PoolFacts } from "#ceph/placement/snapshot.ts";
import { twoHostRule } from "#ceph/plan/failure-domain.ts";
import { inClass, type RuleShape, ruleName, ruleShape } from "#ceph/plan/rule-names.ts";
import { ourRoot } from "#ceph/plan/topology.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import { defineJob } from "#node/define-job.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { checkClassPlan, estimateClassChange } from "./class-estimate.ts";
import { type ClassPlan, poolClassRequest, poolEndpoints } from "./contract.ts";
import { companionOf } from "./data-companion.ts";
import { defaultClassEdits, placedDisks, separationEdits } from "./default-class.ts";
import type { StorageCluster } from "./new-storage.ts";
import { noPool } from "./pools.ts";

const callMs = 30_000;

type PoolClassRequest = Shape<typeof poolClassRequest>;

export interface ClassMove {
  readonly edits: readonly CrushEdit[];
  readonly pools: readonly (Change & { readonly kind: "set-pool"; readonly rule: string })[];
}

/** The changes that put pools, or the default rules, on a class. Throws USAGE, NOT_FOUND, OSD_NEEDED, RULE_NOT_OURS. */
export function planClassMove(
  snapshot: PlacementSnapshot,
  request: Omit<PoolClassRequest, "consent">,
): ClassMove {
  const deviceClass = request.class === "any" ? null : request.class;
  if (request.pools.length === 0 && !request.default) {
    throw new MicrocephError(
      "USAGE",
      "specify the pools to move, or use --default to move all pools that use the default class",
    );
  }
  if (deviceClass === null && !request.default) {
    throw new MicrocephError(
      "USAGE",
      "--class any requires --default, because Ceph's autoscaler does not work while some pools have a class and others have none",
    );
  }
  if (inClass(placedDisks(snapshot), deviceClass).length === 0) {
    throw new MicrocephError("OSD_NEEDED", `the cluster has no ${deviceClass ?? "usable"} disks`);
  }
  const defaults = request.default ? defaultClassEdits(snapshot, deviceClass) : separationEdits(snapshot);
  const defaultClass = defaultClassIn(applyChanges(snapshot, defaults).crush);
  const pools = [...new Set(request.pools)].flatMap((name): ClassMove["pools"] => {
    const pool = snapshot.pools.find((candidate) => candidate.name === name);
    if (pool === undefined) throw noPool(name);
    if (pool.rule === twoHostRule && deviceClass === defaultClass) return [];
    const rule = ruleName({ ...shapeOf(snapshot, pool), deviceClass });
    return rule === pool.rule ? [] : [{ kind: "set-pool", pool: name, rule }];
  });
  const rules = [...new Set(pools.map(({ rule }) => rule))];
  return { edits: [...defaults, ...rules.flatMap((rule) => ruleChanges(rule, defaultClass))], pools };
}

/** A pool keeps its failure domain. An operator's rule is replaced only if a managed rule can do exactly the same. */
function shapeOf(snapshot: PlacementSnapshot, pool: PoolFacts): Omit<RuleShape, "deviceClass"> {
  const managed = ruleShape(pool.rule);
  if (managed !== null) return managed;
  if (pool.rule === twoHostRule) {
    throw new MicrocephError(
      "USAGE",
      `pool ${pool.name} keeps two copies on each of two hosts, so it always uses the default class`,
      {
        hint: "Use --default instead of naming the pool.",
      },
    );
  }
  const rule = ruleNamed(snapshot, pool.rule);
  const [domain, ...inner] = domainsOf(rule);
  const isSimple =
    inner.length === 0 &&
    rule.steps.every((step) =>
      step.op === "take" ? step.bucket === ourRoot : !("type" in step) || step.num === 0,
    );
  if (isSimple && (domain === "osd" || domain === "host" || domain === "rack"))
    return { erasure: pool.erasure, domain };
  throw new MicrocephError(
    "RULE_NOT_OURS",
    `pool ${pool.name} has the custom CRUSH rule ${pool.rule}, so it is not moved`,
    {
      hint: say`give the pool another rule${withCommand("ceph", { calls: ["osd pool set POOL crush_rule RULE"] })}`,
    },
  );
}

/** What `pool set-class` would do. It changes nothing. A pool of images moves together with its data pool. */
export async function previewPoolClass(
  cluster: StorageCluster,
  request: PoolClassRequest,
  call: CallOptions,
): Promise<{ readonly move: ClassMove; readonly plan: ClassPlan }> {
  const { placement } = cluster.deps.cephNode;
  const listed = await commandsOf(cluster).pools(call);
  const pools = request.pools.flatMap((name) => [name, companionOf(listed, name)?.name ?? name]);
  const snapshot = await readReported(placement, call);
  const move = planClassMove(snapshot, { ...request, pools });
  return { move, plan: await estimateClassChange(cluster, snapshot, [...move.edits, ...move.pools], call) };
}

/** The job of `pool set-class`. If it runs again, it does what is left. */
export const setPoolClassJob = defineJob({
  kind: "pool.class",
  request: poolClassRequest,
  result: poolEndpoints.setPoolClass.result,
  memory: z.object({ isChecked: z.literal(true) }),
  needs: "ceph",
  run: async (request, { cluster, ceph, signal, report, isResumed, remember }) => {
    const call = { deadlineMs: callMs, signal };
    report(10, "estimating the data movement");
    const { move, plan } = await previewPoolClass(cluster, request, call);
    if (!isResumed) checkClassPlan(plan, request.consent);
    remember({ isChecked: true });
    report(50, "changing the CRUSH rules");
    await applyCrushEdits(ceph, move.edits, call);
    for (const { pool, rule } of move.pools) await ceph.setPool(pool, "crush_rule", rule, call);
    return plan;
  },
});
