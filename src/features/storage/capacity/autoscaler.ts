import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { type Change, ruleNamed } from "#ceph/placement/changes.ts";
import { CrushTree, classOfRule, domainsOf } from "#ceph/placement/crush-tree.ts";
import type { PlacementModel } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot, PoolFacts, Rule } from "#ceph/placement/snapshot.ts";
import { defineCondition } from "#health/condition.ts";
import { mention, say } from "#health/text.ts";
import { shellWord } from "#ids/shell-word.ts";
import { poolList } from "./words.ts";

export interface StalledAutoscaler {
  /** The pools that should be scaled but are skipped. */
  readonly pools: readonly { readonly name: string }[];
  /** The arguments of the calls of `ceph` that give every pool a device class; null if no class can hold the data. */
  readonly commands: readonly string[] | null;
}

const scaledPools = z.array(z.object({ pool_name: z.string() })).nullable();
const poolModes = z.array(z.object({ pool_name: z.string(), pg_autoscale_mode: z.string().default("off") }));

/**
 * The autoscaler skips all pools whose CRUSH roots overlap, and says so only in the manager's log. Not every Ceph
 * release does this, so an overlap is only a reason to ask which pools the autoscaler still lists.
 */
export async function readStalledAutoscaler(
  ceph: Pick<CephCommands, "run">,
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  call: CallOptions,
): Promise<StalledAutoscaler | null> {
  const overlapping = overlappingPools(snapshot);
  if (overlapping.length === 0) return null;
  // A manager that has just started refuses the command until it has loaded the module.
  const status = await ceph
    .run(["osd", "pool", "autoscale-status"], call)
    .catch(tolerate("ENOTSUP", "EINVAL", "EAGAIN", "ETIMEDOUT"));
  if (status === undefined) return null;
  const scaled = new Set(scaledPools.parse(status)?.map(({ pool_name }) => pool_name));
  const modes = poolModes.parse(await ceph.run(["osd", "pool", "ls", "detail"], call));
  const pools = overlapping.filter(
    ({ name }) =>
      !scaled.has(name) && modes.some((one) => one.pool_name === name && one.pg_autoscale_mode !== "off"),
  );
  if (pools.length === 0) return null;
  return { pools, commands: await classCommands(model, snapshot, overlapping, call.signal) };
}

const byHand = say`size each pool by hand with ${mention("ceph", { calls: ["osd pool set POOL pg_autoscale_mode off"] })} and ${mention("ceph", { calls: ["osd pool set POOL pg_num N"] })}`;

export const autoscalerStopped = defineCondition<StalledAutoscaler>({
  code: "AUTOSCALER_STOPPED",
  severity: "warning",
  problem: ({ pools }) =>
    say`Ceph no longer adjusts the {placement groups|distribution} of ${poolList(pools)}, so the disks will fill unevenly; this happens when some pools are restricted to a device class or a subtree and others are not`,
  advice: ({ commands: calls }) =>
    calls === null
      ? byHand
      : say`give every pool a device class, which moves data: ${mention("ceph", { calls })}; or ${byHand}`,
});

/** The pools whose rule starts from another root than the rule of some other pool, but shares OSDs with it. */
export function overlappingPools(snapshot: PlacementSnapshot): PoolFacts[] {
  const tree = new CrushTree(snapshot.crush);
  const roots = [...new Set(snapshot.pools.map(({ rule }) => rule))].map((name) => {
    const rule = ruleNamed(snapshot, name);
    const root = JSON.stringify(rule.steps.find(({ op }) => op === "take"));
    return { name, root, osds: new Set(tree.osdsOfRule(rule)) };
  });
  const overlapping = roots.filter((one) =>
    roots.some((other) => other.root !== one.root && !other.osds.isDisjointFrom(one.osds)),
  );
  return snapshot.pools.filter(({ rule }) => overlapping.some(({ name }) => name === rule));
}

/** Chooses the class that ends up least full, of those where the model finds room for every replica. */
async function classCommands(
  model: Pick<PlacementModel, "predict">,
  snapshot: PlacementSnapshot,
  overlapping: readonly PoolFacts[],
  signal: AbortSignal | undefined,
): Promise<string[] | null> {
  const ruleOf = (pool: PoolFacts): Rule => ruleNamed(snapshot, pool.rule);
  const isSimple = ({ steps }: Rule): boolean =>
    steps.every((step) => (step.op === "take" ? step.bucket === "default" : true)) &&
    steps.filter((step) => "type" in step).length === 1;
  const pools = overlapping.filter((pool) => classOfRule(ruleOf(pool)) === null);
  if (!overlapping.map(ruleOf).every(isSimple)) return null;

  let best: { readonly fill: number; readonly commands: string[] } | null = null;
  for (const deviceClass of new Set(snapshot.crush.devices.flatMap((device) => device.deviceClass ?? []))) {
    const moves = pools.map((pool) => moveToClass(pool, ruleOf(pool), deviceClass));
    const forecast = await model.predict(
      snapshot,
      moves.flatMap(({ changes }) => changes),
      signal,
    );
    const moved = forecast.pools.filter(({ id }) => pools.some((pool) => pool.id === id));
    const fill = Math.max(
      ...moved.map(({ fullest, unmappable }) => (unmappable > 0 ? 1 : (fullest?.fill ?? 1))),
    );
    if (fill < (best?.fill ?? snapshot.ratios.nearfull)) {
      best = { fill, commands: [...new Set(moves.flatMap(({ commands }) => commands))] };
    }
  }
  return best?.commands ?? null;
}

function moveToClass(
  pool: PoolFacts,
  old: Rule,
  deviceClass: string,
): { changes: Change[]; commands: string[] } {
  const [domain = "host"] = domainsOf(old);
  const [k, m] = [pool.dataShards, pool.size - pool.dataShards];
  const rule = `${pool.erasure ? `erasure_${k}_${m}` : "replicated"}_${domain}_${deviceClass}`;
  const steps = old.steps.map((step) => (step.op === "take" ? { ...step, deviceClass } : step));
  const profile = [`k=${k}`, `m=${m}`, `crush-failure-domain=${domain}`, `crush-device-class=${deviceClass}`];
  const creation = pool.erasure
    ? [
        ["erasure-code-profile", "set", rule, ...profile],
        ["crush", "rule", "create-erasure", rule, rule],
      ]
    : [["crush", "rule", "create-replicated", rule, "default", domain, deviceClass]];
  return {
    changes: [
      { kind: "add-rule", name: rule, steps },
      { kind: "set-pool", pool: pool.name, rule },
    ],
    commands: [...creation, ["pool", "set", pool.name, "crush_rule", rule]].map(
      (words) => `osd ${words.map(shellWord).join(" ")}`,
    ),
  };
}
