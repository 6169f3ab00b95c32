import { setTimeout as delay } from "node:timers/promises";
import type { Shape } from "../../api/contract/shape.ts";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import type { Change } from "../../ceph/placement/changes.ts";
import type { Forecast } from "../../ceph/placement/forecast.ts";
import { blockedText, unmappableText } from "../../ceph/placement/obstacles.ts";
import type { PlacementSnapshot } from "../../ceph/placement/snapshot.ts";
import { ourRules } from "../../ceph/plan/failure-domain.ts";
import { fullSize } from "../../ceph/plan/pool-profile.ts";
import { type PoolTarget, planLayout, targetForSize, twoHostTarget } from "../../ceph/plan/two-hosts.ts";
import { isLayoutChanging, readLayoutFacts, ruleChanges } from "../../control/crush/pool-layout.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { KnowsMembers, RunsCephCommands } from "../../node/member/member-roles.ts";
import { outlookOf } from "../../node/outlook.ts";
import { fittingGroups } from "../../node/pool-places.ts";
import { refusalOf } from "../../node/refusal.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import type { PoolPlan, PoolRow, poolRequest } from "./contract.ts";
import { readWithAnyUsage } from "./pool-forecast.ts";
import { layoutContextOf, resizePool } from "./pool-target.ts";
import { checkSize, deleteCreatedPools, listPools } from "./pools.ts";

const callMs = 30_000;
/** The leader changes the layout about five seconds after the last disk was added. Without a leader it never does. */
const layoutTimeoutMs = 15_000;
const layoutPollMs = 500;

type PoolRequest = Shape<typeof poolRequest>;

export interface DesiredPools {
  /** Undefined means the cluster's default. */
  readonly size: number | undefined;
  readonly pgNum?: number | undefined;
  readonly application: string;
}

/** Throws NAME_TAKEN, DATA_LOSS_UNCONFIRMED, OSD_NEEDED, CEPH_REFUSED. */
export async function createPool(
  cluster: KnowsMembers & Pick<MemberContext, "deps">,
  request: PoolRequest,
  signal: AbortSignal,
): Promise<PoolRow> {
  const { name, size, pg_num: pgNum, application } = request;
  const call = { deadlineMs: callMs, signal };
  await checkRequest(commandsOf(cluster), request, call);
  await makePools(cluster, [name], { size, pgNum, application }, call);
  const created = (await listPools(cluster, signal)).find(({ pool }) => pool === name);
  if (created === undefined)
    throw new MicrocephError("NOT_FOUND", `pool ${name} was removed while it was being created`);
  return created;
}

/** The dry run of `createPool`. It changes nothing. */
export async function planPool(
  cluster: KnowsMembers & Pick<MemberContext, "deps">,
  request: PoolRequest,
  signal: AbortSignal,
): Promise<PoolPlan> {
  const { name, size, pg_num: pgNum } = request;
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  const { snapshot, hasUsage } = await readWithAnyUsage(cluster.deps.cephNode.placement, call);
  const target = await newPoolTarget(cluster, snapshot, size, call);
  const plan: { -readonly [Key in keyof PoolPlan]: PoolPlan[Key] } = {
    pool: name,
    size: target.size,
    min_size: target.minSize,
    crush_rule: target.rule,
    pg_num: null,
  };
  const refused = await refusalOf(async () => {
    await checkRequest(ceph, request, call);
    plan.pg_num = await fittingGroups(ceph, { count: 1, size: target.size, pgNum }, call);
    const pool = { name, target, groups: plan.pg_num, isSizeChosen: size !== undefined };
    const forecast = await checkPlacement(cluster, snapshot, pool, call);
    if (hasUsage) plan.outlook = outlookOf({ ...forecast, movedBytes: 0, pools: forecast.pools.slice(-1) });
  });
  return { ...plan, refused };
}

async function checkRequest(
  ceph: CephCommands,
  { name, size, confirmed }: PoolRequest,
  call: CallOptions,
): Promise<void> {
  if ((await ceph.pools(call)).some((pool) => pool.name === name)) {
    throw new MicrocephError("NAME_TAKEN", `pool ${name} already exists`, { data: { pool: name } });
  }
  checkSize(size, confirmed, `the pool ${name} would have`);
}

/**
 * Creates the pools that do not exist yet: all of them, or none. Throws OSD_NEEDED before anything is created.
 *
 * @returns the pools that are new
 */
export async function makePools(
  cluster: KnowsMembers & Pick<MemberContext, "deps">,
  names: readonly string[],
  desired: DesiredPools,
  call: CallOptions,
): Promise<readonly string[]> {
  const { size, application } = desired;
  const ceph = commandsOf(cluster);
  await waitForLayout(cluster, call);
  const snapshot = await cluster.deps.cephNode.placement.read({ ...call, withoutUsage: true });
  const missing = names.filter((name) => !snapshot.pools.some((pool) => pool.name === name));
  const target = await newPoolTarget(cluster, snapshot, size, call);
  const pgNum = await fittingGroups(
    ceph,
    { count: missing.length, size: target.size, pgNum: desired.pgNum },
    call,
  );
  for (const name of missing.slice(0, 1)) {
    await checkPlacement(
      cluster,
      snapshot,
      { name, target, groups: pgNum, isSizeChosen: size !== undefined },
      call,
    );
  }
  try {
    if (size === 1) await ceph.configSet("global", "mon_allow_pool_size_one", "true", call);
    for (const name of names) {
      // Ceph does not rescale a number of placement groups that the operator asked for.
      const fixed = desired.pgNum !== undefined;
      if (missing.includes(name)) await ceph.createPool(name, { ...call, pgNum, fixed });
      if (size !== undefined) await resizePool(ceph, name, size, call);
      await ceph.enableApplication(name, application, call);
    }
  } catch (error) {
    if (isMicrocephError(error)) await deleteCreatedPools(ceph, missing);
    throw error;
  }
  return missing;
}

/** A script creates a pool right after adding the last disk. That pool must get the layout that suits the disks. */
async function waitForLayout(cluster: KnowsMembers & RunsCephCommands, call: CallOptions): Promise<void> {
  const deadline = performance.now() + layoutTimeoutMs;
  while (performance.now() < deadline) {
    if (!(await isLayoutChanging(commandsOf(cluster), layoutContextOf(cluster), call))) return;
    await delay(layoutPollMs, undefined, { signal: call.signal });
  }
}

async function newPoolTarget(
  cluster: KnowsMembers & RunsCephCommands,
  { crush }: PlacementSnapshot,
  size: number | undefined,
  call: CallOptions,
): Promise<PoolTarget> {
  const facts = await readLayoutFacts(commandsOf(cluster), layoutContextOf(cluster), call);
  // A dry run does not wait for a change of the layout, so it anticipates the change.
  const pending = planLayout(facts);
  const anticipated =
    pending?.layout === "two-hosts" ? twoHostTarget : { rule: ourRules.osd, size: fullSize };
  // If no default rule is set, Ceph uses its first replicated rule.
  const rule =
    facts.defaultRule ?? crush.rules.find(({ type }) => type === "replicated")?.name ?? ourRules.osd;
  const defaults = pending?.defaults ? anticipated : { rule, size: facts.defaultSize };
  return targetForSize(defaults.rule, size ?? defaults.size, facts.osds);
}

/**
 * Throws OSD_NEEDED if the pool would not accept writes, or if the disks cannot hold the number of replicas that the
 * operator chose. A pool of the default size may lack a replica, so that a cluster is usable before all disks are added.
 */
async function checkPlacement(
  cluster: Pick<MemberContext, "deps">,
  snapshot: PlacementSnapshot,
  {
    name,
    target,
    groups,
    isSizeChosen,
  }: { name: string; target: PoolTarget; groups: number; isSizeChosen: boolean },
  { signal }: CallOptions,
): Promise<Forecast> {
  const { placement } = cluster.deps.cephNode;
  if (!snapshot.osds.some(({ up, reweight }) => up && reweight > 0)) {
    throw new MicrocephError("OSD_NEEDED", "there is no running OSD to hold a pool");
  }
  const changes: Change[] = [
    ...ruleChanges(target.rule),
    { kind: "add-pool", pool: name, groups, ...target },
  ];
  if (isSizeChosen) {
    // An OSD that is out at the moment is expected to return.
    const whole = {
      ...snapshot,
      osds: snapshot.osds.map((osd) => ({ ...osd, reweight: osd.reweight || 1 })),
    };
    const pool = (await placement.predict(whole, changes, signal)).pools.at(-1);
    if (pool !== undefined && pool.unmappable > 0) {
      throw new MicrocephError(
        "OSD_NEEDED",
        `${unmappableText(pool)}. (\`--size\` is the number of copies, not a capacity: a pool grows with its data, and you set the size of an image with \`rbd create --size 10G\`)`,
      );
    }
  }
  const forecast = await placement.predict(snapshot, changes, signal);
  const pool = forecast.pools.at(-1);
  if (pool !== undefined && pool.belowMinSize > 0) throw new MicrocephError("OSD_NEEDED", blockedText(pool));
  return forecast;
}
