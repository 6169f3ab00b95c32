import type { Condition } from "../../../api/contract/health.ts";
import { fault, warning } from "../../monitoring/status/condition.ts";
import type { Operation } from "./contract.ts";
import type { Target } from "./stored-targets.ts";

/** A failed operation is tried again after this time. */
const retryMs = 3_600_000;
/** A backup that has missed its time is overdue after one more interval, but no later than after this time. */
const longestGraceMs = 86_400_000;

type Planned = Pick<Target, "name" | "addedAt" | "plan" | "state">;

/** A time far in the future was written by a wrong clock, and must not postpone anything. */
function pastTime(time: string, now: number): number {
  const parsed = Date.parse(time);
  return parsed > now + retryMs ? 0 : parsed;
}

/** When the next backup is due, which may be in the past; null without a schedule. */
export function nextBackupAt(
  { addedAt, plan, state }: Planned,
  now: number,
  utcOffsetMinutes = (time: number): number => -new Date(time).getTimezoneOffset(),
): number | null {
  if (plan.every_seconds === null) return null;
  const everyMs = plan.every_seconds * 1000;
  const [hours = 0, minutes = 0] = plan.at.split(":").map(Number);
  const anchor = (hours * 60 + minutes - utcOffsetMinutes(now)) * 60_000;
  const last = pastTime(state.attemptedAt ?? addedAt, now);
  // When daylight saving time ends, the local time of the last backup can come round again.
  const setBackMs = Math.max(0, utcOffsetMinutes(last) - utcOffsetMinutes(now)) * 60_000;
  const after = last + Math.min(setBackMs, everyMs / 2);
  const slot = anchor + (Math.floor((after - anchor) / everyMs) + 1) * everyMs;
  const { lastBackup } = state;
  if (lastBackup === null || lastBackup.error === null) return slot;
  return Math.min(slot, Math.max(last, pastTime(lastBackup.at, now)) + retryMs);
}

function nextVerifyAt({ plan, state }: Planned, now: number): number | null {
  if (plan.verify_every_seconds === null || state.firstStoredAt === null) return null;
  if (
    state.verifyAttemptedAt === null ||
    Date.parse(state.verifyAttemptedAt) < pastTime(state.firstStoredAt, now)
  )
    return now;
  const everyMs = plan.verify_every_seconds * 1000;
  // Reading a damaged repository again and again would not repair it.
  const isRetry = state.lastVerify?.error != null && state.damage === null;
  return pastTime(state.verifyAttemptedAt, now) + (isRetry ? Math.min(retryMs, everyMs) : everyMs);
}

/** What the runner should be doing now. If both operations are due, the one that has waited longer goes first. */
export function dueOperation(target: Planned, now: number): Operation | null {
  if (target.state.running !== null) return target.state.running.operation;
  const backup = nextBackupAt(target, now) ?? Number.POSITIVE_INFINITY;
  const verify = nextVerifyAt(target, now) ?? Number.POSITIVE_INFINITY;
  if (Math.min(backup, verify) > now) return null;
  return backup <= verify ? "backup" : "verify";
}

function isOverdue(since: string, everySeconds: number | null, now: number): boolean {
  if (everySeconds === null) return false;
  const everyMs = everySeconds * 1000;
  return now - pastTime(since, now) > everyMs + Math.min(everyMs, longestGraceMs);
}

const inWords = (time: string): string => `${time.slice(0, 16).replace("T", " ")} UTC`;

/** The warning that the next backup cannot run, although none has been missed yet. */
function stoppedConditions({ name, plan, state }: Planned, offlineRunner: string | null): Condition[] {
  const stopped = (text: string): Condition[] => [
    warning("BACKUP_STOPPED", `the backups to ${name} have stopped, because ${text}`),
  ];
  if (offlineRunner !== null && (plan.every_seconds !== null || state.running !== null)) {
    const remedy = `power on ${offlineRunner}, or check its network. To move a backup disk to another member instead, remove the backup target ${name}, and add it again on that member`;
    return stopped(`they run on ${offlineRunner}, which is offline; ${remedy}`);
  }
  // A failed backup has already reported the cause.
  if (plan.every_seconds === null || state.unreachable === null || state.lastBackup?.error != null) return [];
  const remedy = `connect and mount the disk, or check the server, and then run: microceph backup run ${name}`;
  return stopped(`the backup target cannot be reached: ${state.unreachable}; ${remedy}`);
}

/** @param offlineRunner the name of the target's runner, if that member is offline */
export function backupConditions(
  target: Planned,
  now: number,
  offlineRunner: string | null = null,
): Condition[] {
  const { name, addedAt, plan, state } = target;
  const { lastBackup, lastSuccessAt, lastVerify, firstStoredAt, damage } = state;
  const conditions = stoppedConditions(target, offlineRunner);
  const backUp = `run: microceph backup run ${name}`;
  const verify = `run: microceph backup verify ${name}`;
  if (lastBackup?.error != null) {
    const text = `the backup to ${name} failed at ${inWords(lastBackup.at)}: ${lastBackup.error}`;
    conditions.push(
      warning("BACKUP_FAILED", `${text}; to try again after you have removed the cause, ${backUp}`),
    );
  }
  if (isOverdue(lastSuccessAt ?? addedAt, plan.every_seconds, now)) {
    const text =
      lastSuccessAt === null
        ? `the backup target ${name} has no complete backup yet`
        : `the last complete backup to ${name} is from ${inWords(lastSuccessAt)}`;
    conditions.push(warning("BACKUP_OVERDUE", `${text}; to back up now, ${backUp}`));
  }
  const postponed = state.postponedDeletion;
  // The lock of a lost member postpones one deletion, which is not worth an incident.
  if (
    postponed !== null &&
    Date.parse(lastBackup?.at ?? "") - Date.parse(postponed.since) > 2 * longestGraceMs
  ) {
    const text = `old backups in ${name} have not been deleted since ${inWords(postponed.since)}: ${postponed.reason}`;
    conditions.push(
      warning("BACKUP_NOT_PRUNED", `${text}; to try again after you have removed the cause, ${backUp}`),
    );
  }
  if (damage !== null) {
    const remedy = `repair the repository as the manual's page on backups describes, and then ${verify}`;
    conditions.push(fault("BACKUP_CHECK_FAILED", `the backup in ${name} is damaged: ${damage}; ${remedy}`));
  } else if (lastVerify?.error != null) {
    const text = `the backup in ${name} could not be checked: ${lastVerify.error}`;
    conditions.push(warning("BACKUP_CHECK_FAILED", `${text}; to try again, ${verify}`));
  } else if (
    firstStoredAt !== null &&
    isOverdue(lastVerify?.at ?? firstStoredAt, plan.verify_every_seconds, now)
  ) {
    const text = `the check of the backup in ${name} is overdue`;
    conditions.push(warning("BACKUP_CHECK_OVERDUE", `${text}; to check it now, ${verify}`));
  }
  return conditions;
}
