import { defineCondition, type MemberRef } from "#health/condition.ts";
import { mayRun, run, say, type Text, withCommand } from "#health/text.ts";
import type { Fault } from "../contract.ts";
import { faultAdvice, type Place } from "../targets/fault-advice.ts";

interface Failure {
  /** The name of the backup target. */
  readonly name: string;
  readonly error: string;
}

type TargetFailure = Failure & Place & { readonly fault?: Fault | undefined };

/** The advice for the failure's cause, if that is known. */
const remedyOf = (failure: TargetFailure, again: "runBackup" | "verifyBackup" = "runBackup"): Text | null =>
  failure.fault ? faultAdvice(failure.fault, failure, run(again, { name: failure.name })) : null;

const inWords = (time: string): string => `${time.slice(0, 16).replace("T", " ")} UTC`;
const retry = ({ name }: Failure): Text =>
  say`to try again after you have removed the cause, ${run("runBackup", { name })}`;

/** One incident can cover several targets and shows only one advice, so this advice names no target. */
const movingTargets = say`Backups to a server move to another {member|node} by themselves. To move a backup disk, remove its backup target, which keeps the backups, and add the target again on the {member|node} that now has the disk`;

export const runnerOffline = defineCondition<{ name: string; runner: MemberRef }>({
  code: "BACKUP_STOPPED",
  severity: "warning",
  subject: ({ runner }) => ({ member: runner }),
  problem: ({ name, runner }) =>
    say`the backups to ${name} have stopped, because they run on ${runner.name}, which is offline`,
  advice: ({ runner }) => say`power on ${runner.name}, or check its network. ${movingTargets}`,
});

export const runnerRemoved = defineCondition<string>({
  code: "BACKUP_STOPPED",
  severity: "warning",
  problem: (name) =>
    say`the backups to ${name} have stopped, because the {member|node} that ran them was removed`,
  advice: () => movingTargets,
});

export const targetUnreachable = defineCondition<TargetFailure>({
  code: "BACKUP_STOPPED",
  severity: "warning",
  problem: ({ name, kind, error }) =>
    say`the backups to ${name} have stopped${kind === "directory" ? ", because the backup target cannot be reached" : ""}: ${error}`,
  advice: (failure) =>
    remedyOf(failure) ??
    (failure.kind === "directory"
      ? say`connect the disk. If you had mounted the disk yourself, mount it again. Then ${run("runBackup", { name: failure.name })}`
      : retry(failure)),
});

export const backupFailed = defineCondition<TargetFailure & { at: string; pendingKeep?: string | undefined }>(
  {
    code: "BACKUP_FAILED",
    severity: "warning",
    problem: ({ name, at, error }) => say`the backup to ${name} failed at ${inWords(at)}: ${error}`,
    advice: ({ pendingKeep: keep, ...failure }) =>
      keep === undefined || (failure.fault?.kind ?? "full") !== "full"
        ? (remedyOf(failure) ?? retry(failure))
        : say`if the backup target is full, you can confirm the shorter rule ${keep}, which deletes older backups: ${mayRun("confirmKeep", { name: failure.name, keep })}. Then, ${retry(failure)}`,
  },
);

export const backupOverdue = defineCondition<{ name: string; lastSuccessAt: string | null }>({
  code: "BACKUP_OVERDUE",
  severity: "warning",
  problem: ({ name, lastSuccessAt }) =>
    lastSuccessAt === null
      ? say`the backup target ${name} has no complete backup yet`
      : say`the last complete backup to ${name} is from ${inWords(lastSuccessAt)}`,
  advice: ({ name }) => say`to back up now, ${run("runBackup", { name })}`,
});

export const diskOverdue = defineCondition<{ name: string; disk: string; lastSuccessAt: string | null }>({
  code: "BACKUP_DISK_OVERDUE",
  severity: "warning",
  problem: ({ name, disk, lastSuccessAt: at }) =>
    say`the backup disk ${disk} of ${name} has missed its turn, and has no complete backup${at === null ? "" : ` since ${inWords(at)}`}`,
  advice: ({ name, disk }) =>
    say`connect that disk in place of the other one, and its backup starts by itself. If the disk is lost or retired, ${mayRun("removeBackupDisk", { name, disk })}`,
});

export const notPruned = defineCondition<Failure & { at: string }>({
  code: "BACKUP_NOT_PRUNED",
  severity: "warning",
  // The lock of a lost member postpones one deletion, which is not worth an incident.
  delayMs: 2 * 86_400_000,
  problem: ({ name, at, error }) =>
    say`old backups in ${name} have not been deleted since ${inWords(at)}: ${error}`,
  advice: retry,
});

export const deletionRefused = defineCondition<TargetFailure>({
  code: "BACKUP_NOT_PRUNED",
  severity: "warning",
  problem: ({ name, error }) => say`old backups in ${name} cannot be deleted: ${error}`,
  advice: (failure) => remedyOf(failure) ?? retry(failure),
});

export const backupDamaged = defineCondition<Failure>({
  code: "BACKUP_CHECK_FAILED",
  severity: "error",
  problem: ({ name, error }) => say`the backup in ${name} is damaged: ${error}`,
  advice: ({ name }) =>
    say`its disk might be failing, so add another disk as a backup target${withCommand("addBackupDisk")}, and back up to it${withCommand("runBackup", { name: "NAME" })}. Then remove the damaged target${withCommand("removeBackupTarget", { name })}, which keeps its backups. To use that target again, repair the repository as the manual's page on backups describes`,
});

export const otherDiskDamaged = defineCondition<Failure & { disk: string }>({
  code: "BACKUP_CHECK_FAILED",
  severity: "error",
  problem: ({ name, disk, error }) =>
    say`the backup on the disk ${disk} of ${name}, which is not in use now, is damaged: ${error}`,
  advice: ({ name }) =>
    say`connect only that disk, and repair its repository as the manual's page on backups describes, or remove the disk from the backup target ${name}`,
});

export const otherDiskFailed = defineCondition<Failure & { disk: string }>({
  code: "BACKUP_FAILED",
  severity: "warning",
  problem: ({ name, disk, error }) => say`the backup to the disk ${disk} of ${name} has failed: ${error}`,
  advice: ({ name, disk }) =>
    say`if the disk is broken, ${mayRun("removeBackupDisk", { name, disk })}. Otherwise check its cable, reconnect it, and ${run("runBackup", { name })}`,
});

export const checkFailed = defineCondition<TargetFailure>({
  code: "BACKUP_CHECK_FAILED",
  severity: "warning",
  problem: ({ name, error }) => say`the backup in ${name} could not be checked: ${error}`,
  advice: (failure) =>
    remedyOf(failure, "verifyBackup") ?? say`to try again, ${run("verifyBackup", { name: failure.name })}`,
});

export const checkOverdue = defineCondition<string>({
  code: "BACKUP_CHECK_OVERDUE",
  severity: "warning",
  problem: (name) => say`the check of the backup in ${name} is overdue`,
  advice: (name) => say`to check it now, ${run("verifyBackup", { name })}`,
});

export const targetInsideCluster = defineCondition<{ name: string; reason: string }>({
  code: "BACKUP_INSIDE_CLUSTER",
  severity: "warning",
  problem: ({ name, reason }) =>
    say`the backup target ${name} ${reason}, so its backups would be lost with the cluster`,
  advice: ({ name }) =>
    say`add a backup target on a separate disk or on another server, and then remove the backup target ${name}`,
});

export const passphraseMisread = defineCondition<string>({
  code: "BACKUP_PASSPHRASE_MISREAD",
  severity: "warning",
  problem: (name) =>
    say`the passphrase of the backup target ${name} was not entered as UTF-8 text, so restic does not accept the passphrase as you wrote it down`,
  advice: (name) =>
    say`to set the passphrase again, which may be the same one, ${run("setBackupPassphrase", { name })}`,
});

export const restoreUnfinished = defineCondition<{ source: string; fs: string | null; path: string }>({
  code: "BACKUP_RESTORE_UNFINISHED",
  severity: "warning",
  // A restore resumes by itself after a restart of its daemon.
  delayMs: 60_000,
  problem: ({ source }) =>
    say`the restore of ${source} from a backup has not finished, and its hidden partial copy uses space`,
  advice: ({ fs, path }) =>
    say`repeat the restore with the same backup. To abandon the restore and delete the partial copy instead, ${fs === null ? run("removeImage", { name: path }) : run("removeDirectory", { fs, path })}`,
});
