import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { Change } from "#ceph/placement/changes.ts";
import type { Forecast } from "#ceph/placement/forecast.ts";
import { type Predict, predictor } from "#ceph/placement/gate.ts";
import {
  fullWeights,
  joinOverfill,
  type Overfill,
  rebuildingOsds,
  rebuildOverfills,
} from "#ceph/placement/overfill.ts";
import type { PlacementModel } from "#ceph/placement/placement-model.ts";
import { readSnapshot } from "#ceph/placement/read-snapshot.ts";
import type { Role } from "#ceph/placement/roles.ts";
import type { OsdDisks, PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { isCephsOwn, minSizeFor } from "#ceph/plan/pool-profile.ts";
import { followingPools } from "#control/crush/copy-records.ts";
import { poolDefault } from "#control/crush/crush-facts.ts";
import { readMetadataServers } from "#node/member/expected-roles.ts";
import { readStalledAutoscaler, type StalledAutoscaler } from "./autoscaler.ts";
import { readRaises } from "./full-ratio.ts";
import { activeRaise, type Raise } from "./full-ratio-plan.ts";
import { type Holds, readHeldOsds } from "./holds/records.ts";
import { type KeptEmpty, predictOverflow } from "./overflow.ts";
import { readSnapshotFractions } from "./snapshot-space.ts";
import { withoutDownReplicas } from "./stored-bytes.ts";
import { newPoolName } from "./words.ts";

/** Everything that the capacity reports need from Ceph and from `crushtool`. The rest is pure. */
export interface Reading {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly snapshot: PlacementSnapshot;
  /** False if no manager was available. The snapshot then has only the maps. */
  readonly hasUsage: boolean;
  /** The state that Ceph is working towards; null if it equals the current state. */
  readonly settled: Forecast | null;
  /** While there is no pool for clients, the pool that they would get. It is part of `settled`. */
  readonly newPool: readonly Change[];
  /** A disk failure from which Ceph could not recover for lack of space; null if none was found. */
  readonly overflow: Overfill | null;
  /** The down OSDs whose data does not fit elsewhere. The leader holds an OSD that can wait, unless it is marked out. */
  readonly rebuilds?: readonly Overfill[];
  readonly keptEmpty?: KeptEmpty;
  readonly raise: Raise | null;
  readonly metadataServers?: Role;
  /** The IDs of the pools with one copy whose number of copies the cluster chooses. */
  readonly rising?: readonly number[];
  readonly autoscaler: StalledAutoscaler | null;
  /** How much of each pool only snapshots hold, by the pool's ID; absent if that is not known. */
  readonly snapshotFractions?: ReadonlyMap<number, number> | undefined;
}

export interface ReadingOptions extends CallOptions {
  readonly at: number;
  readonly brief: boolean;
  /** Whether a leader would hold back a rebuild that does not fit. */
  readonly canHold: boolean;
  readonly hungOsds: readonly number[];
  readonly emptyOsds: readonly number[];
  readonly disks: OsdDisks;
  /** A command to a manager on a failed host would block all other commands until its deadline. */
  readonly isManagerReachable: (name: string) => boolean;
}

/** With fewer groups, the chance of the hash would dominate the prediction. The autoscaler gives a pool this many. */
const newPoolGroups = 32;

export async function takeReading(
  ceph: CephCommands,
  model: Pick<PlacementModel, "predict">,
  { at, brief, canHold, hungOsds, emptyOsds, disks, isManagerReachable, ...call }: ReadingOptions,
): Promise<Reading> {
  const manager = await ceph.mgrStat(call);
  const hasUsage = manager.available && isManagerReachable(manager.activeName ?? "");
  const reported = await readSnapshot(ceph, { ...call, brief, disks, withoutUsage: !hasUsage });
  const snapshot = hasUsage ? await withoutDownReplicas(ceph, reported, call) : reported;
  const raise = activeRaise({ fullRatio: snapshot.ratios.full, raises: await readRaises(ceph, call) });
  const metadataServers = await readMetadataServers(ceph, snapshot, call);
  if (!hasUsage)
    return {
      at,
      snapshot,
      hasUsage,
      raise,
      metadataServers,
      settled: null,
      newPool: [],
      autoscaler: null,
      overflow: null,
    };

  const isUnused = snapshot.pools.every(({ name, applications }) => isCephsOwn(name, applications));
  const newPool = isUnused && snapshot.osds.length > 0 ? await defaultPool(ceph, snapshot, call) : [];
  const predict = predictor(model, snapshot, call.signal);
  const held = snapshot.osds.some(({ hasNoout }) => hasNoout) ? await readHeldOsds(ceph, call) : [];
  const holds = { in: held, empty: emptyOsds };
  const moves = await predictMoves(predict, snapshot, { holds, canHold, hungOsds, newPool });
  const autoscaler = await readStalledAutoscaler(ceph, model, snapshot, call);
  const overflow = await predictOverflow(predict, snapshot, canHold);
  const rising = await risingPools(ceph, snapshot, call);
  // The other figures do not depend on this one, which is then shown as unknown.
  const snapshotFractions = await readSnapshotFractions(ceph, call).catch(() => undefined);
  return {
    at,
    snapshot,
    hasUsage,
    newPool,
    raise,
    metadataServers,
    autoscaler,
    overflow,
    snapshotFractions,
    rising,
    ...moves,
  };
}

/** Where the data will be after the movements that Ceph has begun, or begins after its timer unless they are held back. */
export async function predictMoves(
  predict: Predict,
  snapshot: PlacementSnapshot,
  facts: Pick<ReadingOptions, "canHold" | "hungOsds"> & Pick<Reading, "newPool"> & { readonly holds: Holds },
): Promise<Pick<Reading, "settled" | "rebuilds" | "keptEmpty">> {
  const { holds, canHold, hungOsds, newPool } = facts;
  const markedOut = snapshot.osds.flatMap(({ id, up, reweight }) => (!up && reweight === 0 ? id : []));
  const rebuilding = snapshot.flags.includes("noout") ? [] : rebuildingOsds(snapshot, holds.in);
  const down = [...new Set([...rebuilding, ...markedOut])];
  const isIn = (osd: number): boolean => snapshot.osds.some(({ id, reweight }) => id === osd && reweight > 0);
  const overfills = await rebuildOverfills(snapshot, down, hungOsds, predict);
  const rebuilds = overfills.map((one) => ({ ...one, canWait: one.canWait && canHold }));
  const out = down.filter((osd) => isIn(osd) && !rebuilds.some((one) => one.osd === osd && one.canWait));
  const isMoving = snapshot.pools.some(({ groups }) =>
    groups.some(({ up, acting, state }) => up.join() !== acting.join() || state.includes("recover")),
  );
  // The groups report a new disk some seconds late, and the advice for a full OSD must already count on that disk.
  const isTight = snapshot.osds.some(
    ({ usedBytes, sizeBytes }) => usedBytes > sizeBytes * snapshot.ratios.nearfull,
  );
  const isChanging = isMoving || isTight || newPool.length > 0 || out.length > 0;
  const settled = isChanging ? await predict([...newPool, { kind: "out-osds", osds: out }]) : null;
  const weights = fullWeights(snapshot, holds.empty);
  const osds = weights.map(({ osd }) => osd);
  const overfill = osds.length === 0 ? null : joinOverfill(snapshot, await predict(weights), osds, hungOsds);
  return { settled, rebuilds, keptEmpty: { osds, overfill } };
}

async function defaultPool(
  ceph: CephCommands,
  { crush }: PlacementSnapshot,
  call: CallOptions,
): Promise<Change[]> {
  const [ruleId, size] = await Promise.all([
    poolDefault(ceph, "osd_pool_default_crush_rule", call),
    poolDefault(ceph, "osd_pool_default_size", call),
  ]);
  const configured = Number(await ceph.configGet("global", "osd_pool_default_min_size", call));
  const minSize = configured > 0 ? Math.min(size, configured) : minSizeFor(size);
  const rule = crush.rules.find(({ id, type }) => (ruleId === -1 ? type === "replicated" : id === ruleId));
  if (rule === undefined) return [];
  return [{ kind: "add-pool", pool: newPoolName, rule: rule.name, size, minSize, groups: newPoolGroups }];
}

/** The IDs of the snapshot's pools with one copy that need no command to get a second copy. */
async function risingPools(
  ceph: CephCommands,
  { pools }: PlacementSnapshot,
  call: CallOptions,
): Promise<number[]> {
  const single = pools.filter(({ size }) => size === 1);
  const following = single.length === 0 ? [] : await followingPools(ceph, single, call);
  if (following.length === single.length) return following;
  // A pool that has risen since the snapshot no longer matches its record, and would count as the owner's choice.
  const risen = (await ceph.pools(call)).flatMap(({ id, size }) => (size > 1 ? id : []));
  return [...following, ...risen];
}
