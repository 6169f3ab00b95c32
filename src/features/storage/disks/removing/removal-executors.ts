import { setTimeout as pause } from "node:timers/promises";
import type { CallOptions, OsdDump } from "#ceph/command/commands.ts";
import { rotationKeyPaths } from "#ceph/daemons/osd/osd-encryption.ts";
import type { Erasure, ErasureObstacle } from "#ceph/placement/erasure.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { kinds, osdDrainBody, osdPurgeBody } from "#control/decisions.ts";
import type { Executor, Outcome } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import { type ExecutorDeps, type ExecutorTools, withinLease } from "#control/engine/executor-deps.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PermitBody } from "#features/cluster/permits/contract.ts";
import type { Permit } from "#features/cluster/permits/permit.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import type { OsdRemoval } from "#state/document/cluster-document.ts";
import {
  type ErasureDeps,
  isSafeToDestroy,
  keepsId,
  type MappedOsd,
  obstacleIn,
  readPlacement,
} from "./osd-removal.ts";

type ErasureJudge = (mode: Erasure["mode"]) => Promise<ErasureObstacle | null>;

type Evidence = {
  readonly decision: EntryId;
  readonly hasFailed: boolean;
  before?: PlacementSnapshot | undefined;
};

/** How long the OSDs and the manager may take to report a change, and how often that is checked. */
const reportTimeoutMs = 20_000;
const reportPollMs = 500;

export interface RemovalExecutorDeps
  extends ErasureDeps,
    ExecutorTools,
    Pick<ExecutorDeps, "callMs" | "isUnreachable"> {
  readonly specs: ExecutorDeps["removals"];
  /** Why the member that has requested a replacement cannot finish it; null if it can. */
  readonly requesterObjection: (
    uuid: string,
    requester: PeerId,
    signal: AbortSignal,
  ) => Promise<string | null>;
  readonly permit: (body: PermitBody) => Pick<Permit, "requestUnless" | "confirm">;
}

const isForced = (mode: OsdRemoval["mode"]): boolean => mode === "now" || mode === "replace-now";

/** Executes the decisions of OSD removals. Each step reads its preconditions again. */
export function removalExecutors(deps: RemovalExecutorDeps): Record<string, Executor> {
  const { ceph } = deps;
  const evidence = new Map<number, Evidence>();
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
    const finish = async ({ epoch, osds }: OsdDump): Promise<Outcome> => {
      evidence.delete(osd);
      for (const path of rotationKeyPaths(uuid)) await ceph().removeSecret(path, call);
      if (!keepId) return done(`osd.${osd} was removed from Ceph`);
      // A late attempt can find a successor under the same number, which may have data.
      const isErased = osds.some(({ id, destroyed }) => id === osd && destroyed);
      return done(`osd.${osd} is ready to be replaced`, isErased ? { epoch } : null);
    };
    const before = await ceph().osdDump(call);
    const mapped = inMap(before, osd, uuid);
    if (mapped === undefined) return finish(before);
    const judge = erasureJudge(entry.id, osd, call);
    const purpose = `the ${keepId ? "replacement" : "removal"} of osd.${osd}`;
    const permit = deps.permit({ holder: entry.id, member: null, purpose, scope: { kind: "osd", osd } });
    const obstacle = await permit.requestUnless(() => purgeObstacle(mapped, keepId, judge, call), signal);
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
    await permit.confirm(signal);
    if (deps.specs()[uuid] === undefined)
      return deps.withdraw(entry, `the removal of osd.${osd} was cancelled`, signal);
    const end = keepId ? "destroy" : "purge";
    await ceph().run(["osd", end, String(osd), "--yes-i-really-mean-it"], call);
    const after = await ceph().osdDump(call);
    if (inMap(after, osd, uuid) !== undefined) {
      throw new MicrocephError("DEADLINE_EXCEEDED", `osd.${osd} is still in the OSD map`);
    }
    return finish(after);
  };

  /** Judges one attempt to erase an OSD. The evidence that stopping the OSD destroys is retained for the next attempt. */
  function erasureJudge(decision: EntryId, osd: number, call: CallOptions): ErasureJudge {
    const earlierAttempt = evidence.get(osd);
    const known: Evidence =
      earlierAttempt?.decision === decision
        ? earlierAttempt
        : { decision, hasFailed: deps.erasureFacts(osd).hasFailed };
    evidence.set(osd, known);
    let isFirstCheck = true;
    return async (mode) => {
      // A stop that ends while Ceph is being asked must show either as a permit or in the snapshot.
      const earlier = deps.erasureFacts(osd).alsoDown;
      const reading = await readPlacement(deps, call);
      const facts = deps.erasureFacts(osd);
      const alsoDown = [...earlier, ...facts.alsoDown];
      const isUp = reading.snapshot?.osds.some(({ id, up }) => id === osd && up);
      if (known.before === undefined || (isFirstCheck && isUp)) known.before = reading.snapshot;
      isFirstCheck = false;
      const { hasFailed, before } = known;
      return obstacleIn(reading, { ...facts, osd, mode, hasFailed, alsoDown, before });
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
    call: CallOptions & { readonly signal: AbortSignal },
    stopped = false,
  ): Promise<ErasureObstacle | { readonly kind: "cancelled"; readonly reason: string } | null> {
    const { id: osd, uuid } = entry;
    const earlier = deps.specs()[uuid];
    if (earlier !== undefined && !isForced(earlier.mode)) await ceph().awaitReport(call);
    // The owner may have cancelled or changed the request during that wait.
    const request = deps.specs()[uuid];
    if (request === undefined)
      return { kind: "cancelled", reason: `the removal of osd.${osd} was cancelled` };
    const { mode, by } = request;
    // A decision executes only the kind of removal that it was made for.
    if (keepsId(mode) !== keepId)
      return {
        kind: "cancelled",
        reason: `the request for osd.${osd} was changed from a removal to a replacement, or the other way round`,
      };
    const objection = keepId ? await deps.requesterObjection(uuid, by, call.signal) : null;
    if (objection !== null) return { kind: "cancelled", reason: objection };
    if (isForced(mode)) return null;
    if (mode === "replace") return judge(mode);
    const safe = await isSafeToDestroy(deps, ceph(), osd, call);
    if (safe === true) return null;
    if (mode === "fewer-copies") return judge(mode);
    // Ceph has no statistics for an OSD that is down until all placement groups are clean. With a weight of zero, the
    // OSD has received no data since the first check.
    if (safe === null && stopped && (await weightOf(osd, call)) === 0) return null;
    return { kind: "needed", reason: `some data still depends on osd.${osd}` };
  }

  return { [kinds.osdDrain]: drain, [kinds.osdRefill]: refill, [kinds.osdPurge]: purge };
}
