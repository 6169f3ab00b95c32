import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { backupHolds, heldChanges } from "#features/storage/share-volumes/change-holds.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { recordedLosses } from "#features/storage/snapshots/lost-data.ts";
import { type CephWork, defineJob, type Remembers } from "#node/define-job.ts";
import type { JobRecord } from "#node/jobs.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import { formatFor } from "#version/formats.ts";
import { hostOf, readSecrets, removeJobSecrets, useRepository } from "./access.ts";
import { type Slicing, yieldingToBackups } from "./checking/check-slices.ts";
import { shareStates } from "./checking/protection.ts";
import { checkBudget, verifyPastInterruptions } from "./checking/verify-backup.ts";
import {
  type BackupResult,
  dataBackupEndpoints,
  type RestoreResult,
  restoreSelection,
  type SourceFailure,
  type VerifyResult,
} from "./contract.ts";
import { type History, readHistory } from "./history.ts";
import { type OnTarget, operate } from "./operations.ts";
import { undeletableCause } from "./restic/refusals.ts";
import { announceRestore, deleteUnlessRestoring, isBeingRestoredFrom } from "./restoring/active-restores.ts";
import { failureText, restoreBackup, restoreProgress } from "./restoring/restore-backup.ts";
import { deleteExpired } from "./saving/delete-expired.ts";
import { untilDeletionEnds } from "./saving/deletion-lock.ts";
import { rethrowNamingHolds } from "./saving/held-copies.ts";
import { longPathsText } from "./saving/long-paths.ts";
import { backupProgress, makeBackup } from "./saving/make-backup.ts";
import { omissionsOf } from "./saving/omissions.ts";
import { withoutFileNames } from "./saving/unreadable-files.ts";
import { dueOperation, failedSourcesAfter, isRegularBackupDue } from "./schedule.ts";
import { inventoryOf } from "./sources/inventory.ts";
import { layoutOf } from "./sources/layout.ts";
import { DiskRotation } from "./targets/rotation.ts";
import {
  disksIn,
  disksOf,
  faultOf,
  type Target,
  targetNamed,
  type UnfinishedCheck,
} from "./targets/stored-targets.ts";
import { BackupTurns } from "./turns.ts";
import { watched } from "./watched.ts";

const targetReference = z.object({ name: z.string(), id: z.string() });

/** An interruption costs a large source at most this much reading at first, which is four hours at 40 Mbit/s. */
const stageBytes = 64 * 1024 ** 3;

export const backupJob = defineJob({
  kind: "backup.run",
  topic: null,
  request: targetReference.extend({ isRetry: z.boolean().optional() }),
  result: dataBackupEndpoints.runBackup.result,
  memory: backupProgress,
  needs: "ceph",
  cancellable: true,
  run: (request, work) => {
    let dueSince: string | null = null;
    let { memory } = work;
    const attempt = (skipped?: string): Promise<BackupResult> =>
      operate(
        "backup",
        { ...request, skipped },
        work,
        (on) =>
          backUp(on, { ...work, memory }, dueSince).catch((error: unknown) =>
            rethrowNamingHolds(work.cluster, error),
          ),
        (target) => {
          const now = work.daemon.now();
          // A job that resumes on another disk begins a new backup.
          if (memory !== null && memory.at < (target.state.returnedAt ?? "")) memory = null;
          // Any request continues an unfinished first backup. A regular backup may have become due during the wait.
          const isRetry = request.isRetry === true || target.state.firstStoredAt === null;
          dueSince = isRetry && !isRegularBackupDue(target, now) ? (target.state.dueSince ?? null) : null;
          return { dueSince: memory?.at ?? dueSince ?? new Date(now).toISOString() };
        },
      );
    const inUse = (): Target => targetNamed(work.cluster, request.name, request.id);
    // The schedule gives each disk its own turn, so only a requested backup continues on another disk.
    const isScheduled = dueOperation(inUse(), work.daemon.now()) === "backup";
    return attempt().catch(async (error: unknown) => {
      const failed = inUse();
      if (isScheduled || !failed.otherDisks?.length || faultOf(failed) !== messageOf(error)) throw error;
      const result = await attempt(failed.id);
      const note = `The disk ${failed.id} has failed during this backup. Run \`microceph status\` for advice.`;
      return { ...result, omissions: [...(result.omissions ?? []), note] };
    });
  },
});

async function backUp(
  on: OnTarget,
  work: CephWork & Remembers<z.infer<typeof backupProgress>>,
  dueSince: string | null,
): Promise<BackupResult> {
  const { target, repository, signal, report } = on;
  const { cluster, daemon } = work;
  const host = hostOf(cluster);
  const now = (): number => daemon.now();
  const prune = async (known: History, isFull: boolean): Promise<string | null> => {
    // Deleting could destroy what a repair needs.
    if (target.state.damage !== null) return null;
    if (repository.refusesDeletion) return undeletableCause;
    // The owner may have undone a shorter rule while this backup was running.
    const { keep } = targetNamed(cluster, target.name, target.id).plan;
    const holds = backupHolds(cluster.document.view().services);
    return deleteUnlessRestoring(
      () => isBeingRestoredFrom(cluster.document.view().services, target.url, now()),
      signal,
      (stop) => deleteExpired(repository, known, { keep, holds, now: now(), isFull, signal: stop }),
    ).then(
      (reason) => (repository.refusesDeletion ? undeletableCause : reason),
      (error: unknown) => {
        if (!repository.refusesDeletion || signal.aborted) throw error;
        return undeletableCause;
      },
    );
  };
  const { id, catalog, addedBytes, isContinued, history } = await makeBackup({
    repository,
    host,
    clusterName: cluster.options.cluster.name,
    keep: target.plan.keep,
    layout: layoutOf(target.plan),
    inventory: (previous) => inventoryOf({ ...work, signal }, target, on.passphrase, previous),
    sharesChecksums: formatOf(cluster) >= formatFor.sharedChecksums,
    resumed: work.memory,
    remember: work.remember,
    dueSince,
    wrongSnapshot: target.state.wrongSnapshot,
    losses: () => recordedLosses(cluster),
    stageBytes,
    intervalMs: 1000 * (target.plan.every_seconds ?? Number.POSITIVE_INFINITY),
    readHolds: () => heldChanges(cluster.document.view().services),
    onCatalog: (stored) => on.record((state) => ({ ...shareStates(stored, state), dueSince: stored.at })),
    report,
    confirm: on.confirm,
    now,
    signal,
  }).catch(async (error: unknown) => {
    // Otherwise a plan that keeps less could never free any space.
    if (isMicrocephError(error, "BACKUP_TARGET_FULL")) {
      await repository
        .snapshots()
        .then(async (all) => prune(await readHistory(repository, all, host), true))
        .catch((cause: unknown) =>
          daemon.log.warn({ error: messageOf(cause) }, "could not delete old backups"),
        );
    }
    throw error;
  });
  const current = catalog.entries.filter(({ removed }) => !removed);
  on.record((state) => ({
    lastSuccessAt: catalog.failures.length === 0 ? catalog.at : state.lastSuccessAt,
    failedSources: failedSourcesAfter(state, catalog.failures),
  }));
  report(97, "deleting old backups");
  const reason = await prune(history, false).finally(() =>
    // This ends the first backup, which may have begun weeks ago. The first check is due from now on.
    on.record(({ firstStoredAt }) => ({ firstStoredAt: firstStoredAt ?? new Date(now()).toISOString() })),
  );
  const refused = repository.refusesDeletion && { fault: { kind: "undeletable" } };
  on.record(({ postponedDeletion }) => ({
    postponedDeletion:
      reason === null
        ? null
        : { since: postponedDeletion?.since ?? new Date(now()).toISOString(), reason, ...refused },
  }));
  const failures = withoutFileNames(catalog, id);
  if (failures.length > 0) {
    const shares = sharesOf(cluster.document.view().services);
    // The usual remedy would exclude a whole share because of one folder.
    const hasLongPaths = current.some((copy) => longPathsText(copy, id) !== null);
    const options = hasLongPaths ? { hint: "Fix the reported problem, and run the backup again." } : {};
    throw new MicrocephError("BACKUP_INCOMPLETE", incompleteText(shares, current, failures), options);
  }
  return {
    id,
    sources: current.length,
    bytes: current.reduce((sum, entry) => sum + entry.bytes, 0),
    added_bytes: addedBytes,
    ...(isContinued && { continued_from: catalog.at }),
    omissions: [
      ...omissionsOf(current),
      ...(refused ? [`Old backups cannot be deleted, because ${undeletableCause}.`] : []),
    ],
  };
}

/** Says first whether the shares were saved, because that matters most to the owner. */
export function incompleteText(
  shares: readonly { readonly name: string }[],
  copies: readonly { readonly source: string }[],
  failures: readonly SourceFailure[],
): string {
  const named = failures.map((one) =>
    one.source === "cluster" ? { ...one, source: "the cluster's configuration" } : one,
  );
  const failed = `could not back up ${failureText(named)}`;
  const has = (list: typeof copies, name: string): boolean =>
    list.some(({ source }) => source === `share:${name}`);
  const saved = shares.filter(({ name }) => has(copies, name) && !has(failures, name)).length;
  if (saved === 0) return failed;
  return `saved ${saved === shares.length ? "all" : `${saved} of ${shares.length}`} shares, but ${failed}`;
}

export const verifyJob = defineJob({
  kind: "backup.verify",
  topic: null,
  request: targetReference.extend({ all: z.boolean() }),
  result: dataBackupEndpoints.verifyBackup.result,
  needs: "ceph",
  cancellable: true,
  run: ({ all, ...reference }, work) =>
    yieldingToBackups(
      () => operate("verify", reference, work, (on) => check(on, work, all)),
      async () => {
        work.report(0, "paused for a backup");
        const { jobs, events } = work.daemon;
        const { id } = waitingBackup(work, reference) ?? jobs.join(backupJob.kind, reference);
        while (jobs.get(id)?.state === "running") {
          if (work.isCancelled?.()) throw new MicrocephError("CANCELLED", "the job was cancelled");
          await events.next(work.signal, 1_000);
        }
      },
    ),
});

/** A job on this member that backs up to the target, or waits for its turn to do so. */
function waitingBackup({ daemon }: CephWork, { name }: Pick<Target, "name">): JobRecord | undefined {
  return daemon.jobs
    .list()
    .find(
      ({ kind, state, request }) =>
        kind === backupJob.kind &&
        state === "running" &&
        targetReference.safeParse(request).data?.name === name,
    );
}

async function check(
  { target, repository, record, report }: OnTarget,
  work: CephWork,
  all: boolean,
): Promise<VerifyResult> {
  const now = (): number => work.daemon.now();
  const extent = all ? "all" : "part";
  const rememberSlices = (progress: UnfinishedCheck | undefined): void =>
    record(({ unfinishedChecks: { [extent]: _, ...others } }) => ({
      unfinishedChecks: { ...others, ...(progress && { [extent]: progress }) },
    }));
  const slicing: Slicing = {
    resumed: target.state.unfinishedChecks[extent],
    remember: rememberSlices,
    shouldYield: () =>
      waitingBackup(work, target) !== undefined ||
      isRegularBackupDue(targetNamed(work.cluster, target.name, target.id), now()),
    now,
  };
  const { damage, passedChecks, interruptedChecks = 0 } = target.state;
  try {
    const result = await verifyPastInterruptions(
      {
        repository,
        host: hostOf(work.cluster),
        part: all ? "all" : passedChecks,
        budgetBytes: checkBudget(target),
        forgotten: target.state.forgotten,
        slicing,
        report,
      },
      interruptedChecks,
    );
    // One part could miss the damage, and must not end the incident.
    record(() => ({
      damage: all ? null : damage,
      passedChecks: passedChecks + 1,
      interruptedChecks: 0,
    }));
    rememberSlices(undefined);
    return result;
  } catch (error) {
    // The slices that were read before a repair say nothing about the repaired repository.
    if (isMicrocephError(error, "BACKUP_DAMAGED")) {
      const { wrongSnapshot } = error.data;
      const wrong = typeof wrongSnapshot === "string" && { wrongSnapshot };
      record(() => ({ damage: error.message, interruptedChecks: 0, unfinishedChecks: {}, ...wrong }));
    } else if (isMicrocephError(error) && error.data.wasDownloading === true)
      record(() => ({ interruptedChecks: interruptedChecks + 1 }));
    throw error;
  }
}

export const restoreJob = defineJob({
  kind: "backup.restore",
  request: z.object({
    location: z.object({ kind: z.enum(["directory", "sftp", "s3"]), url: z.string() }),
    /** The credentials are in the monitors' key store under this ID. Temporary ones belong to this job. */
    secretsId: z.string(),
    isTemporary: z.boolean(),
    selection: restoreSelection,
  }),
  result: dataBackupEndpoints.restoreBackup.result,
  memory: restoreProgress,
  needs: "ceph",
  cancellable: true,
  run: async ({ location: requested, secretsId, isTemporary, selection }, job) => {
    const { daemon, cluster } = job;
    const now = (): number => daemon.now();
    const inTurn = async (): Promise<RestoreResult> => {
      // The disk or its passphrase may have changed since the request.
      const name = disksIn(cluster).find(({ id }) => id === secretsId)?.name;
      const target = name === undefined ? undefined : targetNamed(cluster, name);
      const disk =
        target &&
        (await daemon.resident(DiskRotation).diskToRead(job, target, job.memory?.id ?? selection.id));
      const location = disk ?? requested;
      const secrets = await readSecrets(job, disk?.id ?? secretsId);
      const restore = (signal: AbortSignal): Promise<RestoreResult> =>
        useRepository({ daemon, signal }, { location, secrets }, async (repository) => {
          const onWait = (): void => job.report(0, "waiting until the deletion of old backups has stopped");
          await untilDeletionEnds(repository, { now, signal, onWait });
          return restoreBackup(repository, selection, hostOf(cluster), { ...job, signal }, secrets);
        });
      const result = await announceRestore(cluster, { url: location.url, now }, () =>
        watched(job, async () => undefined, restore),
      );
      const newer = (target && selection.id === undefined ? disksOf(target) : [])
        .filter(({ id, state }) => id !== disk?.id && (state.lastSuccessAt ?? "") > result.at)
        .map(({ id }) => `The disk ${id} has a newer backup. To restore from it, connect only that disk.`);
      return { ...result, omissions: [...(result.omissions ?? []), ...newer] };
    };
    try {
      job.report(0, "waiting for another restore");
      return await daemon.resident(BackupTurns).run(["restore"], inTurn);
    } finally {
      if (isTemporary) await removeJobSecrets(job, secretsId);
    }
  },
});
