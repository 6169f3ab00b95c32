import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { idOfShare, shareWithId } from "#features/storage/share-volumes/stored-shares.ts";
import { defineJob, type Remembers } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";
import type {
  CallsMembers,
  HasClocks,
  KnowsMembers,
  KnowsServices,
  WritesDocument,
  WritesLog,
} from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { type Restored, snapshotEndpoints } from "../contract.ts";
import type { Room } from "../file-task.ts";
import {
  dropStoppedHolds,
  type Hold,
  holdEntry,
  holdsOn,
  type KnowsHolds,
  refuseSecondRestore,
} from "../holds.ts";
import { recordedLosses } from "../lost-data.ts";
import { type ChecksShares, checkForMassChange } from "../mass-changes/change-check.ts";
import { intactTimeOf, recordRestore } from "../mass-changes/holding.ts";
import { sharesToCheck } from "../scheduling/stored-policies.ts";
import { recordOf, storedTarget } from "../share-targets.ts";
import { groupsOf, type KnowsPools } from "../source-pools.ts";
import { type FileSource, resolveSource, type Source } from "../sources.ts";
import { snapshotStore } from "../store.ts";
import { parseTarget, targetTitle } from "../target.ts";
import {
  deleteForRoom,
  enoughOf,
  isRoomConfirmed,
  refuseWhileUnclean,
  roomFor,
  untilFreed,
} from "./make-room.ts";
import { discardFiles, measureFiles, restoreFilesInPlace, restoreFilesTo } from "./restore-files.ts";
import { discardImage, measureImage, restoreImageTo, rollBackImage, untilUnmapped } from "./restore-image.ts";
import { hasLostData, lostObjectsIn, refuseNewLosses } from "./restore-losses.ts";
import { covers, openFilesOf, type RestorePlan, refuseOpenFiles, restorePlan } from "./restore-plan.ts";
import { type MeasuredSpace, refuseShortage, type WritableBytes, writableBytes } from "./restore-space.ts";
import type { Outcome, RestoreWork } from "./restore-work.ts";

const cancelPollMs = 500;
const heartbeatMs = 60_000;
/** After a longer interruption, users may have gone back to work, and a restore in place would undo that work. */
const longestPauseMs = 15 * 60_000;
const wholeImage: Outcome = { files: null, deleted: 0, skipped: [], skipped_count: 0 };

const memorySchema = z.object({
  aliveAt: z.number(),
  isPassed: z.boolean(),
  isMakingRoom: z.boolean().optional(),
  damaged: z.array(z.string()).optional(),
});

export const restoreJob = defineJob({
  kind: "snapshot.restore",
  request: restorePlan,
  result: snapshotEndpoints.restoreSnapshot.result,
  memory: memorySchema,
  needs: "ceph",
  cancellable: true,
  run: (plan, { cluster, daemon, ...tools }) =>
    runRestore(cluster, plan, tools, () => writableBytes(daemon, tools.signal)),
});

type Restorer = ChecksShares &
  KnowsServices &
  KnowsMembers &
  KnowsHolds &
  KnowsPools &
  CallsMembers &
  HasClocks &
  WritesDocument &
  WritesLog;

export async function runRestore(
  cluster: Restorer,
  plan: RestorePlan,
  tools: Omit<JobTools, "memory" | "remember"> & Remembers<z.infer<typeof memorySchema>>,
  readWritable: () => Promise<WritableBytes>,
): Promise<Restored> {
  const { id, signal, memory: earlier, remember, report, isCancelled } = tools;
  const { snapshot, mode } = plan;
  const target = storedTarget(cluster.document.view().services, plan);
  const safety = "safety" in mode ? mode.safety : null;
  const snapshots = safety === null ? [snapshot] : [snapshot, safety];
  const hold: Hold = {
    ...recordOf(target),
    snapshots,
    inPlace: safety !== null,
    path: plan.path,
    member: cluster.self,
    failed: false,
  };
  const isSuperseded = earlier !== null && !holdsOn(cluster, target).some((hold) => hold.id === id);
  const pauseMs = cluster.deps.now() - (earlier?.aliveAt ?? plan.plannedAt);
  let isMakingRoom = earlier?.isMakingRoom ?? false;
  let damaged = earlier?.damaged;
  const checkpoint = {
    isPassed: earlier?.isPassed ?? false,
    pass: (leftOut?: readonly string[]): void => {
      damaged = leftOut && [...leftOut];
      remember({ aliveAt: cluster.deps.now(), isPassed: true, damaged });
      checkpoint.isPassed = true;
    },
  };
  const beat = (): void =>
    remember({ aliveAt: cluster.deps.now(), isPassed: checkpoint.isPassed, isMakingRoom, damaged });
  const losses = recordedLosses(cluster);
  const requireNoNewLoss = (): void => refuseNewLosses(losses, recordedLosses(cluster));
  const cancel = new AbortController();
  const poll = (): void => {
    if (isCancelled?.()) throw new MicrocephError("CANCELLED", "the restore was cancelled");
    if (target.kind !== "image") requireNoNewLoss();
  };
  const timers = [
    new PeriodicTask(poll, (reason) => cancel.abort(reason)).start(cancelPollMs),
    // A heartbeat that cannot be stored only keeps the job from resuming.
    new PeriodicTask(beat, () => undefined).start(heartbeatMs),
  ];
  const node = cluster.deps.cephNode;
  const work = {
    lost: [] as string[],
    damaged,
    requireNoNewLoss,
    node,
    id,
    signal: AbortSignal.any([signal, cancel.signal]),
    checkpoint,
    report,
  };
  let isTorn = false;
  try {
    if (safety !== null && (isSuperseded || pauseMs > longestPauseMs))
      throw new MicrocephError(
        "RESTORE_FAILED",
        "the restore was not resumed, because the data might have changed since the restore was interrupted",
      );
    // An undetected attack needs its hold before any snapshot is deleted. The restore's own hold would hide it.
    if (plan.discard !== undefined && earlier === null)
      for (const share of sharesToCheck(cluster.document.view().services, target))
        await checkForMassChange(cluster, share, signal);
    holdEntry.put(cluster.document, hold, id);
    beat();
    const source = await resolveSource(cluster, target, signal);
    if (source.kind === "files") work.lost = await lostObjectsIn(node, source, snapshot, losses, signal);
    // While the restore's hold exists, the files that it has replaced or deleted do not count as a mass change.
    const resample = async (): Promise<void> => {
      if (target.kind !== "share") return;
      await checkForMassChange(cluster, idOfShare(target), signal).catch((error: unknown) =>
        cluster.deps.log.warn({ error: messageOf(error) }, "could not sample a share after its restore"),
      );
    };
    const measure = async (room?: Room): Promise<MeasuredSpace> => {
      report(2, "checking that the restore fits");
      return source.kind === "files"
        ? measureFiles(source, plan, "to" in mode ? mode.to : null, await readWritable(), work, room)
        : measureImage(source, snapshot, await readWritable(), work);
    };
    const measureAfterMakingRoom = async (files: FileSource): Promise<MeasuredSpace> => {
      const room = await roomFor(cluster, files, plan, work);
      const space = await measure(room);
      const { shortage: lack, changed = [] } = space;
      if (lack?.limit !== "pool") return space;
      if (isMakingRoom || enoughOf(changed, lack) !== null)
        refuseWhileUnclean(await groupsOf(cluster, commandsOf(cluster), [files], signal), lack, files);
      if (!isMakingRoom && !isRoomConfirmed(lack, changed, room, plan, files)) return space;
      await refuseOpenFiles(cluster, files, plan.path, signal);
      refuseSecondRestore(cluster, target, id);
      isMakingRoom = true;
      beat();
      await deleteForRoom(cluster, files, plan, work).finally(resample);
      await untilFreed(lack, readWritable, work);
      return measure();
    };
    const requireSpace = async (): Promise<void> => {
      if (plan.isMeasured || checkpoint.isPassed) return;
      const files = source.kind === "files" ? source : undefined;
      const space = await (files && plan.deletes ? measureAfterMakingRoom(files) : measure());
      refuseShortage(space, source.target, safety !== null, files?.pendingBinSeconds);
    };
    const outcome = await ("to" in mode
      ? restoreCopy(cluster, source, plan, mode.to, { ...work, requireSpace }, signal)
      : requireSpace().then(() => restoreInPlace(cluster, source, plan, mode.safety, work)));
    if (safety !== null) await resample();
    const share =
      target.kind === "share" ? shareWithId(cluster.document.view().services, idOfShare(target)) : undefined;
    const takenAt = share && intactTimeOf(cluster, share, snapshot);
    const isComplete = outcome.skipped_count === 0 && outcome.damaged === undefined;
    if (safety !== null && share !== undefined && takenAt !== undefined && isComplete)
      recordRestore(cluster, share, { path: plan.path, takenAt, now: cluster.deps.now() });
    if (safety !== null) dropStoppedHolds(cluster, target, ({ path }) => covers(source, plan.path, path));
    const place = "to" in mode ? mode.to : source.kind === "image" ? source.name : plan.path;
    const restoredTo = source.kind === "image" ? `${source.pool}/${place}` : place;
    const isDamagedImage =
      source.kind === "image" &&
      // Any error: the restore is complete, and an image that cannot be identified may be the damaged one.
      (await hasLostData(node, source, recordedLosses(cluster), signal).catch(() => true));
    return {
      target: plan.target,
      snapshot,
      restored_to: restoredTo,
      safety_snapshot: safety,
      ...outcome,
      ...(isDamagedImage && { damaged: [restoredTo] }),
    };
  } catch (error) {
    const failure: unknown = cancel.signal.aborted ? cancel.signal.reason : error;
    if (safety === null || !(checkpoint.isPassed || isMakingRoom)) throw failure;
    isTorn = !isSuperseded;
    throw checkpoint.isPassed ? partlyRestored(failure, plan, safety) : stoppedAfterDeleting(failure);
  } finally {
    for (const timer of timers) void timer.stop();
    const torn = { ...hold, snapshots: checkpoint.isPassed ? snapshots : [snapshot], failed: true };
    // A daemon that is stopping continues the job after its next start.
    if (!signal.aborted) holdEntry.put(cluster.document, isTorn ? torn : null, id);
  }
}

function stoppedAfterDeleting(error: unknown): MicrocephError {
  return new MicrocephError(
    isMicrocephError(error, "CANCELLED") ? "CANCELLED" : "RESTORE_FAILED",
    `${messageOf(error)}. The restore has begun to delete what you confirmed, and has restored nothing yet. Run it again`,
    { cause: error },
  );
}

function partlyRestored(error: unknown, { target }: RestorePlan, safety: string): MicrocephError {
  return new MicrocephError(
    isMicrocephError(error, "CANCELLED") ? "CANCELLED" : "RESTORE_FAILED",
    `${messageOf(error)}. As a result, ${targetTitle(parseTarget(target))} might be partly restored. Run the restore again, or restore the snapshot ${safety} in place to undo the restore`,
    { cause: error },
  );
}

/** @param stopping aborts only when the daemon stops, so that a cancelled restore can still remove its copy */
async function restoreCopy(
  cluster: WritesLog,
  source: Source,
  plan: RestorePlan,
  to: string,
  work: RestoreWork & { requireSpace(): Promise<void> },
  stopping: AbortSignal,
): Promise<Outcome> {
  try {
    await work.requireSpace();
    work.report(5, "copying the snapshot");
    if (source.kind === "files") return await restoreFilesTo(source, plan, to, work);
    await restoreImageTo(source, plan.snapshot, to, work);
    return wholeImage;
  } catch (error) {
    stopping.throwIfAborted();
    work.report(95, "removing the unfinished copy");
    const cleanup = { ...work, signal: stopping };
    await (source.kind === "files"
      ? discardFiles(source, plan, to, cleanup)
      : discardImage(source, cleanup)
    ).catch((cause: unknown) =>
      cluster.deps.log.warn(
        { job: work.id, error: messageOf(cause) },
        "could not remove the unfinished copy of a restore",
      ),
    );
    throw error;
  }
}

/** The checkpoint lies between the safety snapshot and the first change. */
async function restoreInPlace(
  cluster: KnowsMembers & KnowsServices & CallsMembers & KnowsHolds,
  source: Source,
  plan: RestorePlan,
  safety: string,
  work: RestoreWork,
): Promise<Outcome> {
  const { node, signal, checkpoint } = work;
  const store = snapshotStore(node, source);
  // After a crash, clients have had time to open what was closed when the restore was planned.
  if (source.kind === "image") await untilUnmapped(source, work);
  else await refuseOpenFiles(cluster, source, plan.path, signal);
  work.report(4, "taking a snapshot of the current data");
  // They may also have written to an image. Files are compared with the safety snapshot one by one instead.
  const isRetaken = source.kind === "image" && (await store.names(signal)).includes(safety);
  await store.create(isRetaken ? `${safety}-resumed-${Date.now()}` : safety, signal);
  // Two members may have accepted a restore at the same moment. By now, each has seen the other's hold.
  refuseSecondRestore(cluster, source.target, work.id);
  checkpoint.pass();
  if (source.kind === "files")
    return restoreFilesInPlace(source, plan, safety, () => openFilesOf(cluster, source, signal), work);
  await rollBackImage(source, plan.snapshot, work);
  return wholeImage;
}
