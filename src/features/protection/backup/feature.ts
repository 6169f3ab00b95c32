import { SearchTurns } from "#features/storage/snapshots/search-turns.ts";
import { run, say } from "#health/text.ts";
import type { Feature } from "#node/feature.ts";
import { secretsKey } from "./access.ts";
import { restoredEntry } from "./checking/protection.ts";
import { dataBackupEndpoints } from "./contract.ts";
import { examineDisk, listBackupDisks } from "./disks/disk-choice.ts";
import { reconcileDiskMounts } from "./disks/disk-mounts.ts";
import { diskTargetJob, startDiskTarget } from "./disks/disk-target.ts";
import { searchJob } from "./finding/search-job.ts";
import { backupJob, restoreJob, verifyJob } from "./jobs.ts";
import { relayJob } from "./relay.ts";
import {
  listBackups,
  showBackup,
  showFiles,
  startCredentialsChange,
  startForgetting,
  startOperation,
  startPassphraseChange,
  startRestore,
  startRestoreFromUrl,
  startSearch,
} from "./requests.ts";
import { ResticMemory } from "./restic/restic-memory.ts";
import { restoringEntry } from "./restoring/active-restores.ts";
import { checkPartialCopies, partialCopyConditions, partialCopyEntry } from "./restoring/partial-copies.ts";
import { reconcileBackups } from "./runner.ts";
import { forgetJob } from "./saving/forget.ts";
import { backupConditions } from "./schedule.ts";
import { originEntry } from "./sources/identity.ts";
import { applyPendingRules, setPlan } from "./targets/change-plan.ts";
import { credentialsJob } from "./targets/credentials-job.ts";
import { backupDependents } from "./targets/dependents.ts";
import { requireOwnCopy, testPassphrase } from "./targets/passphrase.ts";
import { passphraseJob } from "./targets/passphrase-job.ts";
import { probeTargets } from "./targets/probe.ts";
import { moveExclusions, refuseExcludedName } from "./targets/renamed-shares.ts";
import { reviewConditions, reviewTargets } from "./targets/review-targets.ts";
import { DiskRotation } from "./targets/rotation.ts";
import { clusterSshKey } from "./targets/ssh-key.ts";
import {
  disksOf,
  removedEntry,
  runnerEntry,
  settingsEntry,
  stateEntry,
  targetsIn,
  targetsOf,
} from "./targets/stored-targets.ts";
import { addTarget, offlineRunner, removeDisk, removeTarget, targetRow } from "./targets/targets.ts";
import { BackupTurns } from "./turns.ts";

/** Backups of the cluster's data to a place outside the cluster, by restic. */
export const feature: Feature<typeof dataBackupEndpoints> = {
  endpoints: dataBackupEndpoints,
  holdsData: ({ document }) => settingsEntry.all(document.view().services).size > 0,
  entries: [
    settingsEntry,
    runnerEntry,
    stateEntry,
    removedEntry,
    restoringEntry,
    restoredEntry,
    partialCopyEntry,
    originEntry,
  ],
  jobs: [
    backupJob,
    verifyJob,
    restoreJob,
    forgetJob,
    passphraseJob,
    credentialsJob,
    relayJob,
    diskTargetJob,
    searchJob,
  ],
  resident: [BackupTurns, DiskRotation, ResticMemory, SearchTurns],
  reconcilers: (member) => [
    ...reconcileDiskMounts(member),
    ...reconcileBackups(member),
    ...applyPendingRules(member),
    ...probeTargets(member),
    ...reviewTargets(member),
    ...checkPartialCopies(member),
  ],
  memoryUse: (cluster, node) => node.resident(ResticMemory).use(cluster),
  conditions: (node) => {
    const { cluster } = node;
    if (cluster === null) return [];
    const ofTargets = targetsIn(cluster).flatMap((target) => [
      ...backupConditions(target, node.now(), offlineRunner(cluster, target)),
      ...reviewConditions(target),
    ]);
    return [...ofTargets, ...partialCopyConditions(cluster.document.view().services, node.now())];
  },
  monitorRecords: (services) =>
    targetsOf(services)
      .flatMap(disksOf)
      .map(({ id, name, kind, url, state }) => ({
        name: secretsKey(id),
        version: state.secretsVersion ?? "",
        title: say`the passphrase of the backup target ${name}, so backups to ${url} fail`,
        advice: say`to enter the passphrase again${kind === "directory" ? ", connect that disk, and on its host" : ","} ${run("addBackupTargetAgain", { name, kind, url })}`,
        causes: ["BACKUP_FAILED", "BACKUP_OVERDUE", "BACKUP_CHECK_FAILED", "BACKUP_CHECK_OVERDUE"],
      })),
  dependents: backupDependents,
  onShareRenamed: moveExclusions,
  guards: {
    renameShare: ({ name, new_name: to }, { cluster }) => refuseExcludedName(cluster, name, to),
  },
  handlers: {
    backupTargets: (_, { cluster, daemon }) =>
      targetsIn(cluster).map((one) => targetRow(cluster, one, daemon.now())),
    addBackupTarget: addTarget,
    backupDisks: async ({ path }, call) =>
      path === undefined ? listBackupDisks(call) : [(await examineDisk(path, call)).row],
    addBackupDisk: startDiskTarget,
    createBackupKey: async (_, call) => ({ public_key: (await clusterSshKey(call)).public }),
    removeBackupTarget: async ({ name, ...proof }, call) => {
      await requireOwnCopy(call, { name, ...proof });
      await removeTarget(name, call);
      return { name };
    },
    removeBackupDisk: async (request, call) => {
      await requireOwnCopy(call, request);
      return removeDisk(request, call);
    },
    setBackupPlan: setPlan,
    setBackupPassphrase: startPassphraseChange,
    setBackupCredentials: startCredentialsChange,
    testBackupPassphrase: async ({ name, passphrase }, call) => ({
      other_disks: await testPassphrase(call, name, passphrase),
    }),
    runBackup: (request, call) => startOperation("backup", request, call),
    verifyBackup: (request, call) => startOperation("verify", request, call),
    forgetBackupSources: startForgetting,
    backups: ({ name }, call) => listBackups(name, call),
    backupContents: ({ name, id }, call) => showBackup(name, id, call),
    backupFiles: showFiles,
    findFiles: startSearch,
    restoreBackup: startRestore,
    restoreRepository: startRestoreFromUrl,
  },
};
