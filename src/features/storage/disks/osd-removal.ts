import { setTimeout as pause } from "node:timers/promises";
import type { CallOptions, OsdDump } from "../../../ceph/command/commands.ts";
import { rotationKeyPaths } from "../../../ceph/daemons/osd-encryption.ts";
import {
  type Erasure,
  type ErasureFacts,
  type ErasureObstacle,
  erasureObstacle,
} from "../../../ceph/placement/erasure.ts";
import type { Placement } from "../../../ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "../../../ceph/placement/snapshot.ts";
import { planRemoval, type RemovalMode, type RemovalStep } from "../../../ceph/plan/osd-removal.ts";
import { leavingOsds } from "../../../control/crush/crush-facts.ts";
import { kinds, osdDrainBody, osdPurgeBody } from "../../../control/decisions.ts";
import type { Executor, Outcome, Planner, Proposal } from "../../../control/engine/controller.ts";
import { done } from "../../../control/engine/done.ts";
import { type ExecutorDeps, type ExecutorTools, withinLease } from "../../../control/engine/executor-deps.ts";
import type { PlannerDeps } from "../../../control/engine/planner-deps.ts";
import { purgedOsds } from "../../../control/purged-osds.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { osdId, type PeerId } from "../../../ids/ids.ts";
import type { OsdRemoval } from "../../../state/document/cluster-document.ts";
import type { Entry } from "../../../state/journal/types.ts";
import type { DrainGuard } from "./drain-guard.ts";

interface ErasureDeps {
  readonly placement: Pick<Placement, "read">;
  readonly erasureFacts: (osd: number) => ErasureFacts;
}

export interface RemovalPlannerDeps
  extends ErasureDeps,
    Pick<PlannerDeps, "now" | "ceph" | "entries" | "explain" | "later"> {
  /** The requested removals, by the OSD's uuid. */
  readonly specs: () => Readonly<Record<string, OsdRemoval>>;
  /** The member that has an OSD, with its handle; null if no member has it, or if that member is offline. */
  readonly ownerOf: (uuid: string) => { readonly peer: PeerId; readonly handle: string } | null;
  /** Deletes the request, because nothing is left to do for that OSD. */
  readonly forget: (uuid: string) => void;
  readonly guard: Pick<DrainGuard, "holdOf">;
}

type MappedOsd = OsdDump["osds"][number];

type ErasureJudge = (mode: Erasure["mode"]) => Promise<ErasureObstacle | null>;

const namedOsd = osdPurgeBody.pick({ uuid: true });
const callTimeoutMs = 10_000;
/** How long the OSDs and the manager may take to report a change, and how often that is checked. */
const reportTimeoutMs = 20_000;
const reportPollMs = 500;
/** The time between two checks of how much data has moved. */
const pollIntervalMs = 2_000;
/** A disk counts as dead this long after its first failure, because a disk can also be missing while it spins up. */
const deadAfterMs = 60_000;

/**
 * Plans each requested OSD removal independently: drain, purge, and delete the request. If a removal is cancelled or
 * paused, the OSD gets its weight back.
 */
export function removalPlanner(deps: RemovalPlannerDeps): Planner {
  /** The paused drains, by uuid. A new leader forgets a pause, which at worst resumes the drain a little earlier. */
  const paused = new Set<string>();
  /** When the disk of each OSD was first reported as failed since the OSD went down, by uuid. */
  const failedAt = new Map<string, number>();
  const lastingFacts = ({ id, uuid, up }: MappedOsd): ErasureFacts => {
    const facts = deps.erasureFacts(id);
    if (up) failedAt.delete(uuid);
    else if (facts.hasFailed && !failedAt.has(uuid)) failedAt.set(uuid, deps.now());
    return {
      ...facts,
      hasFailed: facts.hasFailed && deps.now() - (failedAt.get(uuid) ?? Infinity) >= deadAfterMs,
    };
  };
  return async (signal) => {
    const specs = deps.specs();
    for (const uuid of failedAt.keys()) if (specs[uuid] === undefined) failedAt.delete(uuid);
    for (const uuid of paused) if (specs[uuid] === undefined) paused.delete(uuid);
    const drained = drainedOsds(deps.entries());
    const uuids = new Set([...Object.keys(specs), ...drained.keys()]);
    const ceph = deps.ceph();
    if (uuids.size === 0 || ceph === null) return [];
    const call: CallOptions = { deadlineMs: callTimeoutMs, signal };
    const [dump, tree] = await Promise.all([ceph.osdDump(call), ceph.osdTree(call)]);
    const proposals: Proposal[] = [];
    const reasons: string[] = [];
    let reading: Reading | undefined;
    for (const uuid of uuids) {
      const entry = dump.osds.find((one) => one.uuid === uuid);
      const spec = specs[uuid];
      const osd = entry?.id ?? spec?.osd ?? drained.get(uuid)?.osd ?? 0;
      const weight = entry ? (tree.osds.find(({ id }) => id === entry.id)?.crushWeight ?? 0) : null;
      const mode = spec?.mode ?? null;
      const needsSafetyCheck = weight === 0 && (mode === "drain" || mode === "fewer-copies");
      // An OSD that is down is never held: restoring its missing replicas comes first.
      const acceptsFewerCopies = mode === "fewer-copies";
      const isGuarded = entry?.up === true && (acceptsFewerCopies || (mode === "drain" && entry.in));
      const drain = { osds: [osd], isPaused: paused.has(uuid), acceptsFewerCopies };
      const hold = isGuarded ? await deps.guard.holdOf(drain, leavingOsds(specs), call) : null;
      let obstacle: ErasureObstacle | null = null;
      if (entry && (mode === "replace" || (acceptsFewerCopies && needsSafetyCheck))) {
        reading ??= await readPlacement(deps, call);
        obstacle = obstacleIn(reading, { osd, mode, ...lastingFacts(entry) });
      }
      const plan = planRemoval({
        osd,
        uuid,
        mode,
        weight,
        hold,
        drainedFrom: drained.get(uuid)?.weight ?? null,
        isDecided: purgedOsds(deps.entries(), "open").has(uuid),
        isSafe: needsSafetyCheck ? await ceph.safeToDestroy(osdId(osd), call) : null,
        isUp: entry?.up ?? false,
        obstacle,
      });
      if (plan.step === "pause") paused.add(uuid);
      if (plan.step === "drain") paused.delete(uuid);
      if (plan.reason !== "") reasons.push(plan.reason);
      // An OSD that was purged with Ceph's own commands still needs a decision, because its host erases the disk only
      // after one.
      const isLeftOver =
        plan.step === "forget" &&
        mode === "now" &&
        deps.ownerOf(uuid) !== null &&
        !purgedOsds(deps.entries()).has(uuid);
      if (isLeftOver) proposals.push(proposal("purge", { osd, uuid, weight, mode }, plan.reason, deps));
      else if (plan.step === "forget") deps.forget(uuid);
      else if (plan.step !== null) {
        proposals.push(proposal(plan.step, { osd, uuid, weight, mode }, plan.reason, deps));
      } else if (spec !== undefined) deps.later(pollIntervalMs);
    }
    deps.explain("removals", reasons);
    return proposals;
  };
}

function proposal(
  step: Exclude<RemovalStep, "forget">,
  { osd, uuid, weight, mode }: { osd: number; uuid: string; weight: number | null; mode: RemovalMode | null },
  reason: string,
  deps: RemovalPlannerDeps,
): Proposal {
  const base = { reason, lane: `osd ${uuid}` };
  switch (step) {
    case "drain":
      return { ...base, kind: kinds.osdDrain, body: { osd, uuid, weight: weight ?? 0 }, agent: null };
    case "pause":
    case "refill": {
      const before = drainedOsds(deps.entries()).get(uuid)?.weight ?? 0;
      const body = { osd, uuid, weight: before, ...(step === "pause" && { paused: true }) };
      return { ...base, kind: kinds.osdRefill, body, agent: null };
    }
    case "purge": {
      const owner = deps.ownerOf(uuid);
      const body = { osd, uuid, host: owner?.handle ?? null, ...(keepsId(mode) ? { keepId: true } : {}) };
      return { ...base, kind: kinds.osdPurge, body, agent: owner?.peer ?? null };
    }
  }
}

/**
 * The OSDs whose weight a drain has set to zero, with their previous weights. OSDs that were refilled or purged since
 * are omitted.
 */
export function drainedOsds(entries: readonly Entry[]): Map<string, { osd: number; weight: number }> {
  const drained = new Map<string, { osd: number; weight: number }>();
  for (const { kind, state, body } of entries) {
    if (state === "abandoned") continue;
    if (kind === kinds.osdDrain) {
      const { uuid, osd, weight } = osdDrainBody.parse(body);
      // A drain that is started again records a weight of zero, which must not replace the original one.
      if (weight > 0) drained.set(uuid, { osd, weight });
    }
    if ((kind === kinds.osdRefill || kind === kinds.osdPurge) && state === "done") {
      const uuid = namedOsd.safeParse(body).data?.uuid;
      if (uuid !== undefined) drained.delete(uuid);
    }
  }
  return drained;
}

/** The numbers of the OSDs that are still to be removed, and whose drain the leader has paused and not resumed. */
export function pausedDrains(
  entries: readonly Entry[],
  specs: Readonly<Record<string, OsdRemoval>>,
): Set<number> {
  const paused = new Set<number>();
  for (const { kind, state, body } of entries) {
    if (state === "abandoned" || (kind !== kinds.osdDrain && kind !== kinds.osdRefill)) continue;
    const drain = osdDrainBody.safeParse(body).data;
    if (drain === undefined || specs[drain.uuid] === undefined) continue;
    if (drain.paused) paused.add(drain.osd);
    else paused.delete(drain.osd);
  }
  return paused;
}

type Reading =
  | { readonly snapshot: PlacementSnapshot }
  | { readonly snapshot?: undefined; readonly failure: string };

/** A failure is returned, because forced removals must go on without a manager. */
async function readPlacement({ placement }: ErasureDeps, call: CallOptions): Promise<Reading> {
  try {
    return { snapshot: await placement.read(call) };
  } catch (error) {
    if (!isMicrocephError(error) || call.signal?.aborted) throw error;
    return { failure: messageOf(error) };
  }
}

function obstacleIn(reading: Reading, erasure: Erasure): ErasureObstacle | null {
  return reading.snapshot === undefined
    ? { kind: "unknown", reason: reading.failure }
    : erasureObstacle(reading.snapshot, erasure);
}

function keepsId(mode: RemovalMode | null): boolean {
  return mode === "replace" || mode === "replace-now";
}

export interface RemovalExecutorDeps
  extends ErasureDeps,
    ExecutorTools,
    Pick<ExecutorDeps, "callMs" | "isUnreachable"> {
  readonly specs: ExecutorDeps["removals"];
}

/** Executes the decisions of OSD removals. Each step reads its preconditions again. */
export function removalExecutors(deps: RemovalExecutorDeps): Record<string, Executor> {
  const { ceph } = deps;
  const inMap = (dump: OsdDump, osd: number, uuid: string): MappedOsd | undefined =>
    dump.osds.find((one) => one.id === osd && one.uuid === uuid);

  const drain: Executor = async (entry, signal) => {
    const { osd, uuid, weight } = osdDrainBody.parse(entry.body);
    const call = withinLease(deps.callMs, signal);
    if (deps.specs()[uuid] === undefined) {
      // An earlier run may have set the weight to zero, and crashed before it recorded that.
      await restoreWeight(osd, uuid, weight, call);
      return deps.withdraw(entry, `the removal of osd.${osd} was cancelled`, signal);
    }
    if (inMap(await ceph().osdDump(call), osd, uuid) === undefined) {
      return deps.withdraw(
        entry,
        `there is nothing left to remove, because osd.${osd} no longer exists or its number now belongs to another OSD`,
        signal,
      );
    }
    await ceph().run(["osd", "crush", "reweight", `osd.${osd}`, "0"], call);
    return done(`the data of osd.${osd} is moving to other OSDs`);
  };

  const refill: Executor = async (entry, signal) => {
    const { osd, uuid, weight, paused = false } = osdDrainBody.parse(entry.body);
    const call = withinLease(deps.callMs, signal);
    if (!paused && deps.specs()[uuid] !== undefined)
      return deps.withdraw(entry, `the removal of osd.${osd} was requested again`, signal);
    await restoreWeight(osd, uuid, weight, call);
    return done(`the CRUSH weight of osd.${osd} was restored`);
  };

  async function restoreWeight(osd: number, uuid: string, weight: number, call: CallOptions): Promise<void> {
    const [dump, currentWeight] = await Promise.all([ceph().osdDump(call), weightOf(osd, call)]);
    if (inMap(dump, osd, uuid) === undefined || currentWeight !== 0 || weight === 0) return;
    await ceph().run(["osd", "crush", "reweight", `osd.${osd}`, String(weight)], call);
  }

  async function weightOf(osd: number, call: CallOptions): Promise<number | undefined> {
    return (await ceph().osdTree(call)).osds.find(({ id }) => id === osd)?.crushWeight;
  }

  const purge: Executor = async (entry, signal) => {
    const { osd, uuid, keepId = false } = osdPurgeBody.parse(entry.body);
    const call = withinLease(deps.callMs, signal);
    const finish = async (): Promise<Outcome> => {
      for (const path of rotationKeyPaths(uuid)) await ceph().removeSecret(path, call);
      return done(keepId ? `osd.${osd} is ready to be replaced` : `osd.${osd} was removed from Ceph`);
    };
    const mapped = inMap(await ceph().osdDump(call), osd, uuid);
    if (mapped === undefined) return finish();
    const judge = erasureJudge(osd, call);
    const obstacle = await purgeObstacle(mapped, keepId, judge, call);
    if (obstacle?.kind === "unknown") throw new MicrocephError("NOT_READY", obstacle.reason);
    if (obstacle !== null) return deps.withdraw(entry, obstacle.reason, signal);
    // An OSD that is just starting is also down, and would add itself to the map again, so it is stopped too unless its
    // host is offline.
    const { agent } = entry;
    if (agent !== null && (mapped.up || !deps.isUnreachable(agent)))
      await deps.sendToAgent(entry, null, signal);
    await ceph().run(["osd", "down", String(osd)], call);
    // The cluster may have changed since the first check, so the check is repeated right before the purge.
    let finalObstacle = await purgeObstacle(mapped, keepId, judge, call, true);
    // The other OSDs need a moment to report their state without this one.
    for (
      const end = performance.now() + reportTimeoutMs;
      finalObstacle?.kind === "unknown" && performance.now() < end;
    ) {
      await pause(reportPollMs, undefined, { signal, ref: false });
      finalObstacle = await purgeObstacle(mapped, keepId, judge, call, true);
    }
    if (finalObstacle !== null) throw new MicrocephError("NOT_READY", `osd.${osd}: ${finalObstacle.reason}`);
    const end = keepId ? "destroy" : "purge";
    await ceph().run(["osd", end, String(osd), "--yes-i-really-mean-it"], call);
    if (inMap(await ceph().osdDump(call), osd, uuid) !== undefined) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `osd.${osd} is still in the OSD map`);
    }
    return finish();
  };

  /** Judges one attempt to erase an OSD, and retains the evidence that stopping the OSD destroys. */
  function erasureJudge(osd: number, call: CallOptions): ErasureJudge {
    const { hasFailed } = deps.erasureFacts(osd);
    let before: PlacementSnapshot | undefined;
    return async (mode) => {
      const reading = await readPlacement(deps, call);
      before ??= reading.snapshot;
      return obstacleIn(reading, { ...deps.erasureFacts(osd), osd, mode, hasFailed, before });
    };
  }

  /**
   * Why an OSD must not be purged now; null if it may be. `stopped` is true if the OSD passed this check a moment ago
   * and has been stopped since.
   */
  async function purgeObstacle(
    entry: MappedOsd,
    keepId: boolean,
    judge: ErasureJudge,
    call: CallOptions,
    stopped = false,
  ): Promise<ErasureObstacle | { readonly kind: "cancelled"; readonly reason: string } | null> {
    const { id: osd, uuid } = entry;
    const mode = deps.specs()[uuid]?.mode;
    if (mode === undefined) return { kind: "cancelled", reason: `the removal of osd.${osd} was cancelled` };
    // A decision executes only the kind of removal that it was made for.
    if (keepsId(mode) !== keepId)
      return {
        kind: "cancelled",
        reason: `the request for osd.${osd} was changed from a removal to a replacement, or the other way round`,
      };
    if (mode === "now" || mode === "replace-now") return null;
    if (mode === "replace") return judge(mode);
    const safe = await ceph().safeToDestroy(osd, call);
    if (safe === true) return null;
    if (mode === "fewer-copies") return judge(mode);
    // Ceph has no statistics for an OSD that is down until all placement groups are clean. With a weight of zero, the
    // OSD has received no data since the first check.
    if (safe === null && stopped && (await weightOf(osd, call)) === 0) return null;
    return { kind: "needed", reason: `some data still depends on osd.${osd}` };
  }

  return { [kinds.osdDrain]: drain, [kinds.osdRefill]: refill, [kinds.osdPurge]: purge };
}
