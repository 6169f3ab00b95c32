import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { applyChanges, type Change, ruleNamed } from "#ceph/placement/changes.ts";
import { applyCrushEdits } from "#ceph/placement/crush-source-edit.ts";
import { classOfRule } from "#ceph/placement/crush-tree.ts";
import type { Forecast, PoolForecast } from "#ceph/placement/forecast.ts";
import { ruleChanges } from "#ceph/placement/managed-rules.ts";
import { blockedText, unmappableText } from "#ceph/placement/obstacles.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { crushSettings, parseDomainSpec } from "#ceph/plan/crush-spec.ts";
import { ourRules } from "#ceph/plan/failure-domain.ts";
import { fullSize } from "#ceph/plan/pool-profile.ts";
import { planLayout, targetForSize, twoHostTarget } from "#ceph/plan/two-hosts.ts";
import type { CephNode } from "#control/ceph-node.ts";
import { recordNewPool } from "#control/crush/copy-records.ts";
import { leavingOsds } from "#control/crush/crush-facts.ts";
import { isLayoutChanging, readLayoutFacts } from "#control/crush/pool-layout.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { KnowsMembers, RunsCephCommands } from "#node/member/member-roles.ts";
import { fittingGroups } from "#node/pg-limit.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { pollUntil } from "#process/wait-until.ts";
import { classesBySpace, placedDisks } from "./default-class.ts";
import { createErasurePool } from "./erasure-pools.ts";
import { readWithAnyUsage } from "./pool-forecast.ts";
import { applyTarget, layoutContextOf, resizePool } from "./pool-target.ts";
import { deleteCreatedPools } from "./pools.ts";
import type { StorageFields, StorageSummary } from "./storage-contract.ts";
import {
  planStorageLayout,
  type StorageFacts,
  type StorageLayout,
  type StorageRequest,
  type StorageTarget,
} from "./storage-layout.ts";
import { hasStorageOptions } from "./storage-values.ts";

/** The leader changes the layout about five seconds after the last disk was added. Without a leader it never does. */
const layoutTimeoutMs = 15_000;
const layoutPollMs = 500;

export type StorageCluster = KnowsMembers & {
  readonly deps: { readonly cephNode: Pick<CephNode, "commands" | "placement"> };
};

/** One of the pools that are created together. */
export interface DesiredPool {
  readonly name: string;
  readonly target: StorageTarget;
  readonly application: string;
  /** The number of placement groups with which the pool starts. Default: the request's, or as many as fit. */
  readonly groups?: number;
  /** Runs before the pool gets its application. A pool without an application is unfinished. Must be idempotent. */
  readonly configure?: (call: CallOptions) => Promise<void>;
}

export interface DesiredStorage extends StorageFields, Pick<StorageRequest, "hasMetadata" | "hasSizeOption"> {
  /** Undefined means the cluster's default. */
  readonly size?: number | undefined;
  readonly pgNum?: number | undefined;
  /** True if a failure leaves the new pools in place, because another request may be using them already. */
  readonly isShared?: boolean;
  /** The pools in the order of their creation. */
  readonly pools: (layout: StorageLayout) => readonly DesiredPool[];
}

/** A request that has passed every check. */
export interface StoragePlan {
  readonly wanted: DesiredStorage;
  readonly facts: StorageFacts;
  readonly layout: StorageLayout;
  readonly pools: readonly DesiredPool[];
  readonly pgNum: number;
  /** The cluster with the pools. */
  readonly forecast: Forecast;
  /** Undefined if neither device classes nor erasure coding are involved. */
  readonly summary: StorageSummary | undefined;
}

/** A script creates a pool right after adding the last disk. That pool must get the layout that suits the disks. */
export async function waitForLayout(
  cluster: KnowsMembers & RunsCephCommands,
  call: CallOptions,
): Promise<void> {
  await pollUntil(
    async () => !(await isLayoutChanging(commandsOf(cluster), layoutContextOf(cluster), call)) || undefined,
    { deadlineMs: layoutTimeoutMs, intervalMs: layoutPollMs, signal: call.signal },
  );
}

/** Reads the usage only if `needsUsage` is true, or if the disks are mixed. Without usage, no manager has to answer. */
export async function readStorageFacts(
  cluster: StorageCluster,
  size: number | undefined,
  needsUsage: boolean,
  call: CallOptions,
): Promise<StorageFacts & { readonly hasUsage: boolean }> {
  const { placement } = cluster.deps.cephNode;
  const maps = needsUsage ? null : await placement.read({ ...call, withoutUsage: true });
  const { snapshot, hasUsage } =
    maps === null || classesBySpace(placedDisks(maps)).length > 1
      ? await readWithAnyUsage(placement, call)
      : { snapshot: maps, hasUsage: false };
  const facts = await readLayoutFacts(commandsOf(cluster), layoutContextOf(cluster), call);
  // A dry run does not wait for a change of the layout, so it anticipates the change.
  const pending = planLayout(facts);
  const anticipated =
    pending?.layout === "two-hosts" ? twoHostTarget : { rule: ourRules.osd, size: fullSize };
  // If no default rule is set, Ceph uses its first replicated rule.
  const firstRule = snapshot.crush.rules.find(({ type }) => type === "replicated")?.name;
  const current = { rule: facts.defaultRule ?? firstRule ?? ourRules.osd, size: facts.defaultSize };
  const defaults = pending?.defaults ? anticipated : current;
  const { settings, removals } = cluster.document.view();
  return {
    snapshot,
    hasUsage,
    defaults: targetForSize(defaults.rule, size ?? defaults.size, facts.osds),
    level: parseDomainSpec(settings[crushSettings.spec]).level,
    leaving: leavingOsds(removals),
  };
}

/** Reads the cluster and checks the request. It changes nothing. Throws what `checkStorage` throws. */
export async function planStorage(
  cluster: StorageCluster,
  wanted: DesiredStorage,
  call: CallOptions,
): Promise<StoragePlan> {
  await waitForLayout(cluster, call);
  const needsUsage = hasStorageOptions(wanted);
  return checkStorage(cluster, await readStorageFacts(cluster, wanted.size, needsUsage, call), wanted, call);
}

/** Throws USAGE, NAME_TAKEN, OSD_NEEDED or CLASS_NEEDED if the pools cannot be created. It changes nothing. */
export async function checkStorage(
  cluster: StorageCluster,
  facts: StorageFacts,
  wanted: DesiredStorage,
  call: CallOptions,
): Promise<StoragePlan> {
  const { snapshot, defaults } = facts;
  if (wanted.size !== undefined && wanted.erasure !== undefined) {
    throw new MicrocephError(
      "USAGE",
      "--size is the number of replicas, so it cannot be used with --erasure",
    );
  }
  if (!snapshot.osds.some(({ up, reweight }) => up && reweight > 0)) {
    throw new MicrocephError("OSD_NEEDED", "there is no running OSD to hold a pool");
  }
  const layout = planStorageLayout(facts, {
    ...wanted,
    deviceClass: wanted.class,
    erasure: erasureOf(wanted),
  });
  const pools = wanted.pools(layout);
  for (const pool of pools) checkExisting(snapshot, pool);
  const edits = [...ruleChanges(defaults.rule), ...layout.edits];
  // The pools of an interrupted attempt are checked as if they were still missing.
  const others = {
    ...snapshot,
    pools: snapshot.pools.filter(({ name }) => !pools.some((one) => one.name === name)),
  };
  const pgNum = await groupsFor(commandsOf(cluster), applyChanges(others, edits), pools, wanted.pgNum, call);
  const changes: Change[] = [
    ...edits,
    ...pools.map(({ name, groups = pgNum, target: { profile, ...target } }): Change => {
      return { kind: "add-pool", pool: name, groups, ...target, ...(profile && { dataShards: profile.k }) };
    }),
  ];
  const predict = (from: PlacementSnapshot): Promise<Forecast> =>
    cluster.deps.cephNode.placement.predict(from, changes, call.signal);

  // A default pool may lack a replica, so that a cluster is usable before all disks are added.
  const strict = pools.filter(({ target }) => wanted.size !== undefined || target.rule !== defaults.rule);
  if (strict.length > 0) {
    // An OSD that is out at the moment is expected to return.
    const whole = await predict({
      ...others,
      osds: others.osds.map((osd) => ({ ...osd, reweight: osd.reweight || 1 })),
    });
    const short = forecastsOf(whole, strict).find(({ unmappable }) => unmappable > 0);
    const note =
      ". (`--size` is the number of copies, not a capacity: a pool grows with its data, and you set the size of an image with `rbd create --size 10G`)";
    if (short)
      throw new MicrocephError(
        "OSD_NEEDED",
        `${unmappableText(short)}${wanted.size === undefined ? "" : note}`,
      );
  }
  const forecast = await predict(others);
  const blocked = forecastsOf(forecast, pools).find(({ belowMinSize }) => belowMinSize > 0);
  if (blocked) throw new MicrocephError("OSD_NEEDED", blockedText(blocked));
  const isPlain =
    layout.notes.length === 0 &&
    forecastsOf(forecast, pools).every((one) => !one.erasure && !one.deviceClass);
  const summary = isPlain ? undefined : summaryOf(forecast, pools, layout);
  return { wanted, facts, layout, pools, pgNum, forecast, summary };
}

/**
 * Creates the pools that do not exist yet: all of them, or none. After a crash, planning and creating again completes
 * the work. Returns the pools that are new.
 */
export async function createStorage(
  ceph: CephCommands,
  { wanted, facts, layout, pools, pgNum }: StoragePlan,
  call: CallOptions,
): Promise<readonly string[]> {
  const existing = new Map(facts.snapshot.pools.map((pool) => [pool.name, pool]));
  const missing = pools.map(({ name }) => name).filter((name) => !existing.has(name));
  try {
    await applyCrushEdits(ceph, layout.edits, call);
    if (wanted.size === 1) await ceph.configSet("global", "mon_allow_pool_size_one", "true", call);
    for (const { name, target, groups, application, configure } of pools) {
      // Ceph does not rescale a number of placement groups that the operator asked for.
      const options = {
        ...call,
        pgNum: groups ?? pgNum,
        fixed: groups === undefined && wanted.pgNum !== undefined,
      };
      const { rule, profile } = target;
      if (profile !== undefined) {
        const isUnfinished = !existing.get(name)?.applications.length;
        if (isUnfinished) await createErasurePool(ceph, name, profile, { ...options, rule });
        if (existing.has(name)) await ceph.setPool(name, "crush_rule", rule, call);
      } else if (rule === facts.defaults.rule) {
        if (!existing.has(name)) await ceph.createPool(name, options);
        if (wanted.size !== undefined) await resizePool(ceph, name, wanted.size, call);
      } else {
        if (!existing.has(name)) await ceph.createPool(name, { ...options, rule });
        await applyTarget(ceph, name, target, call);
      }
      if (wanted.size === undefined) await recordNewPool(ceph, name, call);
      await configure?.(call);
      await ceph.enableApplication(name, application, call);
    }
  } catch (error) {
    if (isMicrocephError(error) && !wanted.isShared) await deleteCreatedPools(ceph, missing);
    throw error;
  }
  return missing;
}

function erasureOf({ erasure }: StorageFields): StorageRequest["erasure"] {
  if (erasure === undefined || erasure === "auto") return erasure;
  const [k = 0, m = 0] = erasure.split("+").map(Number);
  return { k, m };
}

/** The kind of redundancy and the profile of a pool can never change. Throws NAME_TAKEN. */
function checkExisting({ pools }: PlacementSnapshot, { name, target }: DesiredPool): void {
  const pool = pools.find((candidate) => candidate.name === name);
  if (pool === undefined) return;
  const fits = pool.erasure
    ? pool.dataShards === target.profile?.k && pool.size === target.size
    : !target.profile;
  if (fits) return;
  const profile = `${pool.dataShards}+${pool.size - pool.dataShards}`;
  throw new MicrocephError(
    "NAME_TAKEN",
    `the pool ${name} already exists, and is ${pool.erasure ? `erasure-coded ${profile}` : "replicated"}`,
    {
      data: { pool: name },
      hint: `Run the command ${pool.erasure ? `with \`--erasure ${profile}\`` : "without --erasure"}, or remove that pool first.`,
    },
  );
}

/** Ceph limits the placement groups on the OSDs of each class separately. Throws OSD_NEEDED. */
async function groupsFor(
  ceph: CephCommands,
  snapshot: PlacementSnapshot,
  pools: readonly DesiredPool[],
  pgNum: number | undefined,
  call: CallOptions,
): Promise<number> {
  const classOf = (rule: string): string | null => classOfRule(ruleNamed(snapshot, rule));
  const replicas = (chosen: readonly DesiredPool[]): number =>
    chosen.reduce((sum, { target, groups = 1 }) => sum + target.size * groups, 0);
  const fitting: number[] = [];
  for (const [deviceClass, members] of Map.groupBy(pools, ({ target }) => classOf(target.rule))) {
    const sharing = snapshot.pools.filter(
      ({ rule }) => deviceClass === null || (classOf(rule) ?? deviceClass) === deviceClass,
    );
    const scope = { deviceClass, pools: sharing.map(({ name }) => name) };
    const size = replicas(members.filter(({ groups }) => groups === undefined));
    const reserved = replicas(members.filter(({ groups }) => groups !== undefined));
    fitting.push(await fittingGroups(ceph, { count: 1, size, pgNum, reserved, scope }, call));
  }
  return Math.min(...fitting);
}

export function forecastsOf({ pools }: Forecast, wanted: readonly DesiredPool[]): PoolForecast[] {
  return pools.filter((pool) => wanted.some(({ name }) => name === pool.name));
}

function summaryOf(
  forecast: Forecast,
  pools: readonly DesiredPool[],
  layout: StorageLayout,
): StorageSummary | undefined {
  const all = forecastsOf(forecast, pools);
  // If data and metadata have the same target, the data pool is the one with the most placement groups, or the last.
  const data = all
    .filter(({ rule }) => rule === layout.data.rule)
    .toSorted((a, b) => a.mapping.length - b.mapping.length)
    .at(-1);
  if (data === undefined) return undefined;
  const metadata = all.find((pool) => pool !== data && pool.rule === layout.metadata.rule);
  const placeOf = ({ name, deviceClass, size }: PoolForecast) => ({ pool: name, class: deviceClass, size });
  const worst = (key: "tolerates" | "keepsData") => ({
    osds: Math.min(...all.map((pool) => pool[key].disks)),
    hosts: Math.min(...all.map((pool) => pool[key].hosts)),
  });
  const isReported = forecast.osds.every(({ id, sizeBytes }) => sizeBytes > 0 || !data.shares.has(id));
  return {
    data: { ...placeOf(data), data_shards: data.dataShards },
    metadata: metadata === undefined ? null : placeOf(metadata),
    usable_bytes: isReported ? data.writableBytes : null,
    tolerates: worst("tolerates"),
    keeps_data: worst("keepsData"),
    notes: layout.notes,
  };
}
