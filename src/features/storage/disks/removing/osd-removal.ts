import type { CallOptions, CephCommands, OsdDump } from "#ceph/command/commands.ts";
import {
  type Erasure,
  type ErasureFacts,
  type ErasureObstacle,
  erasureObstacle,
} from "#ceph/placement/erasure.ts";
import type { Placement } from "#ceph/placement/placement-model.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { planRemoval, type RemovalMode, type RemovalStep } from "#ceph/plan/osd-removal.ts";
import { leavingOsds } from "#control/crush/crush-facts.ts";
import { kinds, osdDrainBody, osdPurgeBody } from "#control/decisions.ts";
import type { Planner, Proposal } from "#control/engine/controller.ts";
import type { PlannerDeps } from "#control/engine/planner-deps.ts";
import { purgedOsds } from "#control/purged-osds.ts";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { ofKinds } from "#ids/derived.ts";
import { type OsdId, osdId, type PeerId } from "#ids/ids.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import type { Entry } from "#state/journal/types.ts";
import type { DrainGuard } from "./drain-guard.ts";

export interface ErasureDeps {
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
  readonly isOfflineMember: (peer: PeerId) => boolean;
  /** The members whose jobs may not have resumed yet when this planner is created. */
  readonly starting?: readonly PeerId[];
  /** Deletes the request, because nothing is left to do for that OSD. */
  readonly forget: (uuid: string) => void;
  readonly guard: Pick<DrainGuard, "holdOf">;
}

export type MappedOsd = OsdDump["osds"][number];

const namedOsd = osdPurgeBody.pick({ uuid: true });
const callTimeoutMs = 10_000;
/** The time between two checks of how much data has moved. */
const pollIntervalMs = 2_000;
/** A disk counts as dead this long after its first failure, because a disk can also be missing while it spins up. */
const deadAfterMs = 60_000;
/** How long a member that is back online may need to resume its jobs. */
const resumeMs = 30_000;

/**
 * Plans each requested OSD removal independently: drain, purge, and delete the request. If a removal is cancelled or
 * paused, the OSD gets its weight back.
 */
export function removalPlanner(deps: RemovalPlannerDeps): Planner {
  /** The paused drains, by uuid. A new leader forgets a pause, which at worst resumes the drain a little earlier. */
  const paused = new Set<string>();
  /** When the disk of each OSD was first reported as failed since the OSD went down, by uuid. */
  const failedAt = new Map<string, number>();
  const obstacleOf = (
    { uuid, up }: MappedOsd,
    reading: Reading,
    erasure: Erasure,
  ): ErasureObstacle | null => {
    if (up) failedAt.delete(uuid);
    else if (erasure.hasFailed && !failedAt.has(uuid)) failedAt.set(uuid, deps.now());
    const lasting = obstacleIn(reading, erasure);
    if (!erasure.hasFailed || deps.now() - (failedAt.get(uuid) ?? Infinity) >= deadAfterMs) return lasting;
    // The disk does not count as dead yet, so its copies are kept. The usual reason for that is replaced, because it
    // advises the owner to reconnect the disk or to use `--force`.
    const obstacle = obstacleIn(reading, { ...erasure, hasFailed: false });
    const reason =
      lasting?.reason ?? "its disk has failed, and is given up unless it returns within a minute";
    return obstacle && { ...obstacle, reason };
  };
  const offlineAt = new Map(deps.starting?.map((peer) => [peer, deps.now()]));
  /** Only the requester's job can notice that the new disk is gone, and withdraw the replacement. */
  const absenceOf = (requester: PeerId): ErasureObstacle | null => {
    if (deps.isOfflineMember(requester)) offlineAt.set(requester, deps.now());
    return deps.now() - (offlineAt.get(requester) ?? -Infinity) < resumeMs
      ? { kind: "unknown", reason: "the node with the new disk is offline or has just come back" }
      : null;
  };
  return async (signal) => {
    const specs = deps.specs();
    for (const uuid of failedAt.keys()) if (specs[uuid] === undefined) failedAt.delete(uuid);
    for (const uuid of paused) if (specs[uuid] === undefined) paused.delete(uuid);
    const drained = drainedOsds(deps.entries());
    const uuids = new Set([...Object.keys(specs), ...drained.keys()]);
    const ceph = deps.ceph();
    if (uuids.size === 0) deps.explain("removals", []);
    if (uuids.size === 0 || ceph === null) return [];
    const call: CallOptions = { deadlineMs: callTimeoutMs, signal };
    const [dump, tree] = await Promise.all([ceph.osdDump(call), ceph.osdTree(call)]);
    const proposals: Proposal[] = [];
    const reasons: string[] = [];
    /** The OSDs whose purge this pass proposes. */
    const leaving: number[] = [];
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
        const facts = deps.erasureFacts(osd);
        const alsoDown = [...facts.alsoDown, ...leaving];
        obstacle = obstacleOf(entry, reading, { osd, mode, ...facts, alsoDown });
      }
      if (spec?.mode === "replace") obstacle = absenceOf(spec.by) ?? obstacle;
      const plan = planRemoval({
        osd,
        uuid,
        mode,
        weight,
        hold,
        drainedFrom: drained.get(uuid)?.weight ?? null,
        isDecided: purgedOsds(deps.entries(), "open").has(uuid),
        isSafe: needsSafetyCheck ? await isSafeToDestroy(deps, ceph, osdId(osd), call) : null,
        isUp: entry?.up ?? false,
        obstacle,
      });
      if (plan.step === "purge") leaving.push(osd);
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
  for (const { kind, state, body } of ofKinds(entries, kinds.osdDrain, kinds.osdRefill, kinds.osdPurge)) {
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
  { readonly snapshot: PlacementSnapshot } | { readonly snapshot?: undefined; readonly failure: string };

/** A failure is returned, because forced removals must go on without a manager. */
export async function readPlacement({ placement }: ErasureDeps, call: CallOptions): Promise<Reading> {
  try {
    return { snapshot: await placement.read(call) };
  } catch (error) {
    if (!isMicrocephError(error) || call.signal?.aborted) throw error;
    return { failure: messageOf(error) };
  }
}

/**
 * Ceph's `safe-to-destroy`; null if that is unknown. Ceph empties the statistics of an OSD that is out, and so believes
 * that the OSD stores nothing, also for some seconds after the OSD has returned with data that is needed.
 */
export async function isSafeToDestroy(
  deps: ErasureDeps,
  ceph: CephCommands,
  osd: OsdId,
  call: CallOptions,
): Promise<boolean | null> {
  const answer = await ceph.safeToDestroy(osd, call);
  if (answer !== true) return answer;
  const { snapshot } = await readPlacement(deps, call);
  const isKnown =
    snapshot?.osds.some(({ id, up, sizeBytes }) => id === osd && up && sizeBytes > 0) ||
    snapshot?.pools.every(({ groups }) => groups.every(({ state }) => /\bclean\b/.test(state)));
  return isKnown ? ceph.safeToDestroy(osd, call) : null;
}

export function obstacleIn(reading: Reading, erasure: Erasure): ErasureObstacle | null {
  return reading.snapshot === undefined
    ? { kind: "unknown", reason: reading.failure }
    : erasureObstacle(reading.snapshot, erasure);
}

export function keepsId(mode: RemovalMode | null): boolean {
  return mode === "replace" || mode === "replace-now";
}
