import type { Shape } from "#api/contract/shape.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { ruleShape } from "#ceph/plan/rule-names.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { outlookOf } from "#node/outlook.ts";
import { refusalOf } from "#node/refusal.ts";
import { commandsOf, pathsOf } from "#node/runtime-of.ts";
import type { CreatedPool, PoolPlan, poolRequest } from "./contract.ts";
import { companionName, linkCompanion, ownerIdOf } from "./data-companion.ts";
import {
  checkStorage,
  createStorage,
  type DesiredPool,
  type DesiredStorage,
  forecastsOf,
  planStorage,
  readStorageFacts,
  type StorageCluster,
} from "./new-storage.ts";
import { checkSize, listPools } from "./pools.ts";

const callMs = 30_000;
/** The pool of an erasure-coded image holds only its header. */
const headerPoolGroups = 8;

type PoolRequest = Shape<typeof poolRequest>;
type PoolCluster = KnowsMembers & Pick<MemberContext, "deps">;

/** Throws NAME_TAKEN, DATA_LOSS_UNCONFIRMED, OSD_NEEDED, CLASS_NEEDED, CEPH_REFUSED. */
export async function createPool(
  cluster: PoolCluster,
  request: PoolRequest,
  signal: AbortSignal,
): Promise<CreatedPool> {
  const { name } = request;
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callMs, signal };
  await checkRequest(ceph, request, call);
  const plan = await planStorage(cluster, storageFor(cluster, request), call);
  await createStorage(ceph, plan, call);
  const created = (await listPools(cluster, signal)).find(({ pool }) => pool === name);
  if (created === undefined)
    throw new MicrocephError("NOT_FOUND", `pool ${name} was removed while it was being created`);
  return { ...created, ...(plan.summary && { storage: plan.summary }) };
}

/** The dry run of `createPool`. It changes nothing. */
export async function planPool(
  cluster: PoolCluster,
  request: PoolRequest,
  signal: AbortSignal,
): Promise<PoolPlan> {
  const call = { deadlineMs: callMs, signal };
  const facts = await readStorageFacts(cluster, request.size, true, call);
  let plan: Omit<PoolPlan, "refused" | "pool" | "size" | "min_size" | "crush_rule"> = { pg_num: null };
  let target = facts.defaults;
  const refused = await refusalOf(async () => {
    await checkRequest(commandsOf(cluster), request, call);
    const { layout, pools, pgNum, forecast, summary } = await checkStorage(
      cluster,
      facts,
      storageFor(cluster, request),
      call,
    );
    const outlook = outlookOf({ ...forecast, movedBytes: 0, pools: forecastsOf(forecast, pools) });
    target = layout.data;
    plan = { pg_num: pgNum, ...(facts.hasUsage && { outlook }), ...(summary && { storage: summary }) };
  });
  return {
    pool: request.name,
    size: target.size,
    min_size: target.minSize,
    crush_rule: target.rule,
    ...plan,
    refused,
  };
}

/** Creates replicated pools of the default class, unless they exist. Returns the pools that are new. */
export async function makePools(
  cluster: StorageCluster,
  names: readonly string[],
  { size, application }: { readonly size: number | undefined; readonly application: string },
  call: CallOptions,
): Promise<readonly string[]> {
  const pools: DesiredStorage["pools"] = ({ data }) =>
    names.map((name) => ({ name, target: data, application }));
  const plan = await planStorage(cluster, { size, pools, hasMetadata: false, hasSizeOption: false }, call);
  return createStorage(commandsOf(cluster), plan, call);
}

function storageFor(cluster: PoolCluster, request: PoolRequest): DesiredStorage {
  const { name, application } = request;
  return {
    ...request,
    pgNum: request.pg_num,
    hasMetadata: false,
    hasSizeOption: true,
    pools: ({ data, metadata }): DesiredPool[] => {
      if (data.profile === undefined || application !== "rbd") return [{ name, target: data, application }];
      const configure = (call: CallOptions): Promise<void> =>
        linkCompanion(commandsOf(cluster), CephProgram.own(pathsOf(cluster)), name, call);
      return [
        { name: companionName(name), target: data, application },
        { name, target: metadata, application, groups: headerPoolGroups, configure },
      ];
    },
  };
}

/** A name is free if no pool has it, or if an interrupted attempt with a class or an erasure code has left that pool. */
async function checkRequest(ceph: CephCommands, request: PoolRequest, call: CallOptions): Promise<void> {
  const { name, size, confirmed } = request;
  const [pools, rules] = await Promise.all([ceph.pools(call), ceph.crushRules(call)]);
  const shapeOf = (id: number) => ruleShape(rules.find((rule) => rule.id === id)?.name ?? "");
  const taken = (pool: string): MicrocephError =>
    new MicrocephError("NAME_TAKEN", `pool ${pool} already exists`, { data: { pool } });
  const pool = pools.find((one) => one.name === name);
  const needsCompanion = request.erasure !== undefined && request.application === "rbd";
  const companion = needsCompanion ? pools.find((one) => one.name === companionName(name)) : undefined;
  if (pool !== undefined) {
    const shape = shapeOf(pool.crushRule);
    const isOurs =
      companion !== undefined || shape?.erasure || (shape != null && shape.deviceClass === request.class);
    if (pool.applications.length > 0 || !isOurs) throw taken(name);
  }
  if (companion !== undefined) {
    const isOurs =
      shapeOf(companion.crushRule)?.erasure && companion.applications.every((one) => one === "rbd");
    if (!isOurs || (ownerIdOf(companion) ?? pool?.id) !== pool?.id) throw taken(companion.name);
  }
  checkSize(size, confirmed, `the pool ${name} would have`);
}
