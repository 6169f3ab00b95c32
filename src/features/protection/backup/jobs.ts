import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { defineJob } from "../../../node/define-job.ts";
import { hostOf, readSecrets, removeSecrets, useRepository } from "./access.ts";
import { announceRestore, isBeingRestoredFrom } from "./active-restores.ts";
import { type BackupResult, type RestoreResult, restoreSelection, type VerifyResult } from "./contract.ts";
import { inventoryOf } from "./inventory.ts";
import { backupProgress, deleteExpired, makeBackup } from "./make-backup.ts";
import { omissionsOf } from "./omissions.ts";
import { BackupTurns, operate } from "./operations.ts";
import { shareTimes } from "./protection.ts";
import { failureText, restoreBackup } from "./restore-backup.ts";
import type { Snapshot } from "./retention.ts";
import { verifyBackup } from "./verify-backup.ts";
import { watched } from "./watched.ts";

const targetReference = z.object({ name: z.string(), id: z.string() });

export const backupJob = defineJob({
  kind: "backup.run",
  request: targetReference,
  needs: "ceph",
  cancellable: true,
  run: (request, work) =>
    operate("backup", request, work, async (on): Promise<BackupResult> => {
      const { target, repository, signal } = on;
      const { cluster, daemon, report } = work;
      const host = hostOf(cluster);
      const now = (): number => daemon.now();
      const prune = async (all: readonly Snapshot[], isFull: boolean): Promise<string | null> => {
        // Deleting could destroy what a repair needs.
        if (target.state.damage !== null) return null;
        if (isBeingRestoredFrom(cluster.document.view().services, target.url, now()))
          return "a restore is reading the backups";
        return deleteExpired(repository, all, { host, keep: target.plan.keep, now: now(), isFull });
      };
      const { id, catalog, addedBytes, snapshots } = await makeBackup({
        repository,
        host,
        clusterName: cluster.options.cluster.name,
        keep: target.plan.keep,
        inventory: () => inventoryOf({ ...work, signal }, target, on.passphrase),
        resumed: backupProgress.safeParse(work.memory).data ?? null,
        remember: work.remember,
        report,
        confirm: on.confirm,
        now,
        signal,
      }).catch(async (error: unknown) => {
        // Otherwise a plan that keeps less could never free any space.
        if (isMicrocephError(error, "BACKUP_TARGET_FULL")) {
          await repository
            .snapshots()
            .then((all) => prune(all, true))
            .catch((cause: unknown) =>
              daemon.log.warn({ error: messageOf(cause) }, "could not delete old backups"),
            );
        }
        throw error;
      });
      const current = catalog.entries.filter(({ removed }) => !removed);
      on.record((state) => ({
        shares: shareTimes(catalog),
        firstStoredAt: state.firstStoredAt ?? catalog.at,
        lastSuccessAt: catalog.failures.length === 0 ? catalog.at : state.lastSuccessAt,
      }));
      report(97, "deleting old backups");
      const reason = await prune(snapshots, false);
      on.record(({ postponedDeletion }) => ({
        postponedDeletion: reason === null ? null : { since: postponedDeletion?.since ?? catalog.at, reason },
      }));
      if (catalog.failures.length > 0)
        throw new MicrocephError("BACKUP_INCOMPLETE", `could not back up ${failureText(catalog.failures)}`);
      const bytes = current.reduce((sum, entry) => sum + entry.bytes, 0);
      return { id, sources: current.length, bytes, added_bytes: addedBytes, omissions: omissionsOf(current) };
    }),
});

export const verifyJob = defineJob({
  kind: "backup.verify",
  request: targetReference.extend({ all: z.boolean() }),
  needs: "ceph",
  cancellable: true,
  run: (request, work) =>
    operate("verify", request, work, async ({ target, repository, record }): Promise<VerifyResult> => {
      const { damage, passedChecks } = target.state;
      // Another tenth could miss the damage, and would then end the incident.
      const part = request.all || damage !== null ? "all" : passedChecks;
      try {
        const result = await verifyBackup({
          repository,
          host: hostOf(work.cluster),
          part,
          report: work.report,
        });
        record(() => ({ damage: null, passedChecks: passedChecks + 1 }));
        return result;
      } catch (error) {
        if (isMicrocephError(error, "BACKUP_DAMAGED")) record(() => ({ damage: error.message }));
        throw error;
      }
    }),
});

export const restoreJob = defineJob({
  kind: "backup.restore",
  request: z.object({
    location: z.object({ kind: z.enum(["directory", "sftp", "s3"]), url: z.string() }),
    /** The credentials are in the monitors' key store under this ID. Temporary ones belong to this job. */
    secretsId: z.string(),
    isTemporary: z.boolean(),
    selection: restoreSelection,
  }),
  needs: "ceph",
  cancellable: true,
  run: async ({ location, secretsId, isTemporary, selection }, job) => {
    const { daemon, cluster } = job;
    try {
      const secrets = await readSecrets(job, secretsId);
      job.report(0, "waiting for another restore");
      const restore = (signal: AbortSignal): Promise<RestoreResult> =>
        useRepository({ daemon, signal }, { location, secrets }, (repository) =>
          restoreBackup(repository, selection, hostOf(cluster), { ...job, signal }),
        );
      return await daemon
        .resident(BackupTurns)
        .run(["restore"], () =>
          announceRestore(cluster, { url: location.url, now: daemon.now() }, () =>
            watched(job, async () => undefined, restore),
          ),
        );
    } finally {
      // A stopping daemon resumes the job at its next start.
      if (isTemporary && !job.signal.aborted) {
        await removeSecrets(job, secretsId).catch((error: unknown) =>
          daemon.log.warn({ error: messageOf(error) }, "could not delete the credentials of a restore"),
        );
      }
    }
  },
});
