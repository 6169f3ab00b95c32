import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { CrushTree } from "#ceph/placement/crush-tree.ts";
import { summarize, unmappableText } from "#ceph/placement/obstacles.ts";
import { fullSize } from "#ceph/plan/pool-profile.ts";
import { layoutSetting, targetForSize, twoHostTarget } from "#ceph/plan/two-hosts.ts";
import {
  authorOfDefault,
  followingPools,
  forgetCopies,
  setDefaultCopies,
} from "#control/crush/copy-records.ts";
import { poolDefault } from "#control/crush/crush-facts.ts";
import { leaveTwoHostDefaults, readLayoutFacts } from "#control/crush/pool-layout.ts";
import { kinds } from "#control/decisions.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers, ReadsJournal } from "#node/member/member-roles.ts";
import { outlookOf } from "#node/outlook.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { waitUntil } from "#process/wait-until.ts";
import { poolEndpoints, type ReplicasPlan, replicasPlan, replicasRequest } from "./contract.ts";
import { protectionRises } from "./layout-decisions.ts";
import { forecastChanges, groupLimitObstacles, readWithAnyUsage, refuseObstacles } from "./pool-forecast.ts";
import { layoutContextOf, targetChanges } from "./pool-target.ts";
import { checkSize, noPool } from "./pools.ts";
import { nextSize, resizeInSteps, resizeProgress } from "./resize-steps.ts";

const callMs = 30_000;
const riseTimeoutMs = 120_000;

type ReplicasRequest = Shape<typeof replicasRequest>;

export interface ReplicasPreview {
  readonly plan: ReplicasPlan;
  readonly poolIds: readonly number[];
  readonly obstacles: readonly string[];
  readonly unplaceablePool: string | undefined;
  /** True if new pools use the two-host layout now, and would no longer use it. */
  readonly leavesLayout: boolean;
  readonly unconfirmedLosses: readonly string[];
  /** An OSD that is down, if the job would have to wait for replicas that depend on it. */
  readonly awaitedOsd: number | undefined;
}

/** What another number of replicas would mean. It changes nothing. Throws NOT_FOUND, USAGE. */
export async function previewReplicas(
  cluster: KnowsMembers & Pick<MemberContext, "deps">,
  request: ReplicasRequest,
  signal: AbortSignal,
): Promise<ReplicasPreview> {
  const { placement } = cluster.deps.cephNode;
  const call = { deadlineMs: callMs, signal };
  const { snapshot, hasUsage } = await readWithAnyUsage(placement, call);
  const facts = await readLayoutFacts(commandsOf(cluster), layoutContextOf(cluster), call);
  const named = request.pools.filter((name) => name !== "" && name !== "*");
  const missing = named.find((name) => !snapshot.pools.some((pool) => pool.name === name));
  if (missing !== undefined) throw noPool(missing);
  const everything = request.pools.includes("*");
  const { size, only_raise: onlyRaise = false } = request;
  const chosen = snapshot.pools
    .filter(({ name, erasure }) => (everything && !erasure) || named.includes(name))
    .filter((pool) => !onlyRaise || pool.size < size);
  const coded = chosen.find(({ erasure }) => erasure);
  if (coded !== undefined) {
    throw new MicrocephError("USAGE", `${coded.name} is erasure-coded, so its size cannot be changed`);
  }

  const changes = chosen.flatMap(({ name, rule }) =>
    targetChanges(name, targetForSize(rule, size, facts.osds)),
  );
  const forecast = await forecastChanges(placement, snapshot, changes, call);
  const { after } = forecast;
  // A single replica has its own warning and its own confirmation.
  const losses = size > 1 ? forecast.losses : [];
  const running = snapshot.osds.filter(({ up, reweight }) => up && reweight > 0);
  const tree = new CrushTree(snapshot.crush);
  const runningDomains = (type: string): number =>
    new Set(running.flatMap(({ id }) => tree.above(id, type) ?? [])).size;
  const rows = after.pools.flatMap((pool): ReplicasPlan["pools"][number][] => {
    const current = chosen.find(({ name }) => name === pool.name);
    if (current === undefined) return [];
    return [
      {
        pool: pool.name,
        from: current.size,
        to: size,
        crush_rule: pool.rule,
        failure_domain: pool.failureDomain,
        places: runningDomains(pool.failureDomain),
        pg_num: pool.mapping.length,
        bytes: hasUsage ? current.storedBytes * (size - current.size) : null,
      },
    ];
  });

  // MicroCloud names pools as it grows; as it shrinks it sends the number of disks, which no new pool could place.
  const follows = request.follow_default === true;
  const isTooWide =
    follows && !request.set_default && !everything && size > Math.max(fullSize, runningDomains("host"));
  const isRaised = follows && size <= fullSize && size > facts.defaultSize;
  const isDefault =
    (!onlyRaise || size > facts.defaultSize) &&
    (request.set_default === true ||
      (request.follow_default !== false && !isTooWide && (everything || named.length === 0 || isRaised)));
  const defaults = targetForSize(facts.defaultRule ?? "", size, facts.osds);
  const leavesLayout = isDefault && facts.defaultRule === twoHostTarget.rule && size !== twoHostTarget.size;
  const warnings = [
    ...(isTooWide
      ? [`the cluster has fewer than ${size} hosts, so the default for new pools is unchanged`]
      : []),
    ...rows.filter(({ to }) => to === 1).map(({ pool }) => `${pool} would have a single copy`),
    ...rows
      .filter(({ from, to }) => to === 2 && from > 2)
      .map(({ pool }) => `while one disk or host is down, ${pool} would keep only one copy of new data`),
    ...losses,
    ...(leavesLayout
      ? [
          // No button: the page cannot convert pools.
          "new pools would no longer keep two copies on each host; `microceph pool convert` restores that layout",
        ]
      : []),
    ...(isDefault && rows.length === 0 && running.length < size
      ? [`only ${running.length} OSDs are running, but new pools would need ${size}`]
      : []),
    ...(!hasUsage && rows.some(({ from, to }) => to > from)
      ? ["no Ceph manager is active, so the free space was not checked"]
      : []),
  ];
  const changed = after.pools.filter(({ name }) => rows.some(({ pool }) => pool === name));
  const plan: ReplicasPlan = {
    size,
    min_size: defaults.minSize,
    default: isDefault,
    pools: rows,
    warnings,
    ...(hasUsage && { outlook: outlookOf({ ...after, pools: changed }) }),
  };
  // A pool that already lacks replicas must not be raised either.
  const short = changed.filter(
    ({ name, unmappable }) => unmappable > 0 && rows.some(({ pool, from, to }) => pool === name && to > from),
  );
  const limits = await groupLimitObstacles(commandsOf(cluster), forecast, call);
  const obstacles = [...new Set([...short.map(unmappableText), ...forecast.obstacles, ...limits])];
  // MicroCloud adapts the size to the number of disks by itself, and cannot confirm anything.
  const unconfirmedLosses = request.confirmed || request.follow_default !== undefined ? [] : losses;
  const waits = request.follow_default === undefined && chosen.some((pool) => nextSize(pool, size) !== size);
  const awaitedOsd = snapshot.osds.find(({ up, reweight }) => waits && !up && reweight > 0)?.id;
  const [poolIds, unplaceablePool] = [chosen.map(({ id }) => id), short[0]?.name];
  return { plan, poolIds, obstacles, unplaceablePool, leavesLayout, unconfirmedLosses, awaitedOsd };
}

/** Throws OSD_NEEDED, NOT_READY or DATA_LOSS_UNCONFIRMED if the change must not be made. */
export function checkReplicas(
  { plan, obstacles, unplaceablePool, unconfirmedLosses, awaitedOsd }: ReplicasPreview,
  confirmed: boolean,
): void {
  refuseObstacles(obstacles, unplaceablePool);
  if (awaitedOsd !== undefined) {
    throw new MicrocephError(
      "NOT_READY",
      `osd.${awaitedOsd} is down, so clients would have to wait for the new copies; start or replace that disk first`,
    );
  }
  // Scripts ask this of a new cluster, whose only pool holds the managers' device metrics.
  const single = plan.pools.find(({ pool, to, from }) => to === 1 && from > 1 && pool !== ".mgr");
  if (single !== undefined) checkSize(1, confirmed, `${single.pool} would have`);
  if (unconfirmedLosses.length > 0) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `with ${plan.size} copies, ${summarize(unconfirmedLosses)}`,
    );
  }
}

/** The job can wait for days. After a restart, it must neither change newer pools nor set the defaults again. */
const replicasMemory = z.object({
  plan: replicasPlan,
  pools: resizeProgress,
  /** The IDs of the pools whose number of copies stays the cluster's choice. */
  following: z.array(z.int()).default([]),
});

/** Sets the defaults for new pools, and chooses the pools to resize. */
async function begin(
  request: ReplicasRequest,
  { cluster, ceph, signal }: CephWork,
): Promise<z.output<typeof replicasMemory>> {
  const call = { deadlineMs: callMs, signal };
  const { plan, leavesLayout, poolIds } = await previewReplicas(cluster, request, signal);
  await awaitRise(cluster, signal);
  if (!request.only_raise) {
    await forgetCopies(ceph, poolIds, call);
    // A rise that has begun meanwhile records its pools again.
    await awaitRise(cluster, signal);
    await forgetCopies(ceph, poolIds, call);
  }
  if (plan.size === 1) await ceph.configSet("global", "mon_allow_pool_size_one", "true", call);
  if (leavesLayout) {
    cluster.document.setSetting(layoutSetting, "manual");
    await leaveTwoHostDefaults(ceph, call);
  }
  if (plan.default) {
    const author = await authorOf(request, { cluster, ceph }, call);
    await setDefaultCopies(ceph, { size: plan.size, minSize: plan.min_size }, author, call);
  }
  const chosen = (await ceph.pools(call)).filter(({ id }) => poolIds.includes(id));
  const following = request.only_raise ? await followingPools(ceph, chosen, call) : [];
  return replicasMemory.parse({ plan, pools: poolIds.map((id) => ({ id, reached: null })), following });
}

/** Whose choice the new default is. A request that only raises chooses nothing, and MicroCloud follows the disks itself. */
async function authorOf(
  request: ReplicasRequest,
  { cluster, ceph }: Pick<CephWork, "cluster" | "ceph">,
  call: CallOptions,
): Promise<"cluster" | "owner" | undefined> {
  if (!request.only_raise) return request.set_default || !request.follow_default ? "owner" : undefined;
  if (!protectionRises(cluster)) return undefined;
  const size = await poolDefault(ceph, "osd_pool_default_size", call);
  return (await authorOfDefault(ceph, size, cluster.journal.entries(), call)) === "owner"
    ? "owner"
    : "cluster";
}

/** Waits for a copy that the leader is adding now. Throws DEADLINE_EXCEEDED. */
async function awaitRise({ journal }: ReadsJournal, signal: AbortSignal): Promise<void> {
  const isRising = (): boolean =>
    journal.entries().some(({ kind, state }) => kind === kinds.poolCopies && state === "open");
  const wait = { deadlineMs: riseTimeoutMs, intervalMs: 500, signal };
  await waitUntil("the leader to finish adding a copy", async () => !isRising() || undefined, wait);
}

/** The job of `pool set-rf`. If it runs again, it does what is left. */
export const setReplicasJob = defineJob({
  kind: "pool.replicas",
  request: replicasRequest,
  result: poolEndpoints.setReplicas.result,
  memory: replicasMemory,
  needs: "ceph",
  cancellable: true,
  run: async (request, work) => {
    const { plan, pools, following } = work.memory ?? (await begin(request, work));
    work.remember({ plan, pools, following });
    const resize = {
      size: plan.size,
      onlyRaise: request.only_raise === true,
      // MicroCloud's requests time out long before a pool is copied.
      isImmediate: request.follow_default !== undefined,
      following,
      async checkStep(pool: string): Promise<void> {
        const preview = await previewReplicas(work.cluster, { ...request, pools: [pool] }, work.signal);
        refuseObstacles(preview.obstacles, preview.unplaceablePool);
      },
    };
    await resizeInSteps(
      resize,
      pools,
      (progress) => work.remember({ plan, pools: progress, following }),
      work,
    );
    return plan;
  },
});
