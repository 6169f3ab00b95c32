import { isDeepStrictEqual } from "node:util";
import type { Condition, MemberRef } from "#health/condition.ts";
import { localOffsetMinutes } from "#process/time-zone.ts";
import {
  backupDamaged,
  backupFailed,
  backupOverdue,
  checkFailed,
  checkOverdue,
  deletionRefused,
  diskOverdue,
  notPruned,
  otherDiskDamaged,
  otherDiskFailed,
  runnerOffline,
  runnerRemoved,
  targetUnreachable,
} from "./checking/condition-kinds.ts";
import type { BackupTarget, Operation, SourceFailure } from "./contract.ts";
import { faultOf, type Target, type TargetState } from "./targets/stored-targets.ts";

/** A failed operation is tried again after this time. */
const retryMs = 3_600_000;
/** The delay doubles up to this time while the same sources fail. */
const longestRetryMs = 86_400_000;
const mostRecordedFailures = 100;
/** A backup that has missed its time is overdue after one more interval, but no later than after this time. */
const longestGraceMs = 86_400_000;
/** Disks that take turns are expected to be swapped at least once a month, and a swap may be a week late. */
const longestTurnMs = 31 * 86_400_000;
const swapGraceMs = 7 * 86_400_000;

type Planned = Pick<Target, "name" | "kind" | "url" | "addedAt" | "plan" | "state" | "otherDisks">;

/** A time far in the future was written by a wrong clock, and must not postpone anything. */
function pastTime(time: string, now: number): number {
  const parsed = Date.parse(time);
  return parsed > now + retryMs ? 0 : parsed;
}

/** When a disk took over from another disk; 0 if it never has. */
function returnTime({ returnedAt }: TargetState, now: number): number {
  return returnedAt === undefined ? 0 : pastTime(returnedAt, now);
}

/** The first regular time for a backup after the last attempt; null without a schedule. */
function nextSlotAt(
  { addedAt, plan, state }: Planned,
  now: number,
  utcOffsetMinutes = localOffsetMinutes,
): number | null {
  if (plan.every_seconds === null) return null;
  const everyMs = plan.every_seconds * 1000;
  const [hours = 0, minutes = 0] = plan.at.split(":").map(Number);
  const anchor = (hours * 60 + minutes - utcOffsetMinutes(now)) * 60_000;
  const last = pastTime(state.attemptedAt ?? addedAt, now);
  if (returnTime(state, now) > last) return returnTime(state, now);
  // When daylight saving time ends, the local time of the last backup can come round again.
  const setBackMs = Math.max(0, utcOffsetMinutes(last) - utcOffsetMinutes(now)) * 60_000;
  const after = last + Math.min(setBackMs, everyMs / 2);
  return anchor + (Math.floor((after - anchor) / everyMs) + 1) * everyMs;
}

/** Whether a regular backup is due. Any other backup that the schedule starts only retries what has failed. */
export function isRegularBackupDue(target: Planned, now: number): boolean {
  return (nextSlotAt(target, now) ?? Number.POSITIVE_INFINITY) <= now;
}

/** When the next backup or retry is due, which may be in the past; null without a schedule. */
export function nextBackupAt(
  target: Planned,
  now: number,
  utcOffsetMinutes = localOffsetMinutes,
): number | null {
  const slot = nextSlotAt(target, now, utcOffsetMinutes);
  const { lastBackup, attemptedAt, failedSources } = target.state;
  if (slot === null || lastBackup === null || lastBackup.error === null) return slot;
  // If the target itself has failed since, all sources are waiting.
  const attempts = failedSources?.attemptedAt === attemptedAt ? failedSources.attempts : 1;
  const endedAt = Math.max(pastTime(attemptedAt ?? target.addedAt, now), pastTime(lastBackup.at, now));
  return Math.min(slot, endedAt + Math.min(retryMs * 2 ** (attempts - 1), longestRetryMs));
}

/** The state's record of a backup's failures. A source that has not failed before starts the back-off again. */
export function failedSourcesAfter(
  { failedSources: before, attemptedAt }: TargetState,
  failures: readonly SourceFailure[],
): TargetState["failedSources"] {
  if (failures.length === 0) return null;
  const sources = failures.slice(0, mostRecordedFailures).map(({ source }) => source);
  const isRepeated = before !== null && sources.every((one) => before.sources.includes(one));
  return { sources, attempts: isRepeated ? before.attempts + 1 : 1, attemptedAt };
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
  const attemptedAt = pastTime(state.verifyAttemptedAt, now);
  if (!isRetry) return attemptedAt + everyMs;
  // Each attempt downloads its part again, which would use up a provider's download cap every day.
  const repeats = Math.max(0, (state.interruptedChecks ?? 0) - 1);
  const retryAt = attemptedAt + Math.min(retryMs * 4 ** repeats, everyMs);
  if (repeats > 0) return retryAt;
  // A backup that has succeeded since shows that the target works again.
  const succeededAt = state.lastSuccessAt === null ? 0 : pastTime(state.lastSuccessAt, now);
  return succeededAt > attemptedAt ? Math.min(succeededAt, retryAt) : retryAt;
}

/**
 * What the runner should be doing now. If both operations are due, the one that has waited longer goes first, but a
 * returning disk gets its backup first.
 */
export function dueOperation(target: Planned, now: number): Operation | null {
  if (target.state.running !== null) return target.state.running.operation;
  const backup = nextBackupAt(target, now) ?? Number.POSITIVE_INFINITY;
  const verify = nextVerifyAt(target, now) ?? Number.POSITIVE_INFINITY;
  if (Math.min(backup, verify) > now) return null;
  return backup <= Math.max(verify, returnTime(target.state, now)) ? "backup" : "verify";
}

function isOverdue(since: string, everySeconds: number | null, now: number): boolean {
  if (everySeconds === null) return false;
  const everyMs = everySeconds * 1000;
  return now - pastTime(since, now) > everyMs + Math.min(everyMs, longestGraceMs);
}

type Running = NonNullable<TargetState["running"]>;

/** A restart is no progress, or an operation that crashes again and again would never become overdue. */
export function withEarlierProgress(started: Running, { running }: Pick<TargetState, "running">): Running {
  if (running === null || running.operation !== started.operation) return started;
  const progress = { at: running.progress?.at ?? running.since, step: "starting again" };
  return { ...running, ...started, progress };
}

/**
 * Reading the same data again after a restart is no progress either.
 * @param atStart the result of `withEarlierProgress` for this run
 */
export function withProgress(
  atStart: Running,
  { at, step, bytes }: { readonly at: string; readonly step: string; readonly bytes: number | undefined },
): Running {
  if (bytes !== undefined && bytes <= (atStart.furthestBytes ?? -1))
    return { ...atStart, progress: { at: atStart.progress?.at ?? atStart.since, step } };
  return { ...atStart, progress: { at, step }, ...(bytes !== undefined && { furthestBytes: bytes }) };
}

/**
 * The time from which the delay of the next backup counts. No backup can start while the previous one runs, so its
 * running time is excused, but not the pause before a retry.
 */
function backedUpAt({ lastSuccessAt, lastBackup, lastBackupMs, firstStoredAt }: TargetState): string | null {
  if (lastSuccessAt === null || lastBackup?.error !== null) return lastSuccessAt;
  if (lastBackupMs === undefined) return lastBackup.at;
  const excused = Math.max(
    Date.parse(lastSuccessAt) + lastBackupMs,
    Date.parse(firstStoredAt ?? lastSuccessAt),
  );
  return new Date(Math.min(excused, Date.parse(lastBackup.at))).toISOString();
}

/** The operation that is running, unless it has stalled for a day. */
function advancingOperation({ running }: TargetState, now: number): Operation | null {
  if (running === null) return null;
  return now - pastTime(running.progress?.at ?? running.since, now) > longestGraceMs
    ? null
    : running.operation;
}

/** A target's runner that cannot run it; null if the runner is online. */
export type OfflineRunner = MemberRef | "removed" | null;

/** The warning that the next backup cannot run, although none has been missed yet. */
function stoppedConditions(target: Planned, offlineRunner: OfflineRunner): Condition[] {
  const { name, kind, url, plan, state } = target;
  if (offlineRunner !== null && (plan.every_seconds !== null || state.running !== null))
    return [
      offlineRunner === "removed"
        ? runnerRemoved.raise(name)
        : runnerOffline.raise({ name, runner: offlineRunner }),
    ];
  const probed = probeFailure(target);
  return probed === undefined ? [] : [targetUnreachable.raise({ name, kind, url, ...probed })];
}

/** What the last probe has found, unless a failed backup has already reported that cause. */
function probeFailure({ plan, state }: Planned): BackupTarget["warning"] {
  const { unreachable: error, unreachableFault: fault, lastBackup } = state;
  if (plan.every_seconds === null || error === null) return undefined;
  if (lastBackup?.error != null && (fault === undefined || isDeepStrictEqual(fault, lastBackup.fault)))
    return undefined;
  return { error, ...(fault && { fault }) };
}

/** What is wrong with a target apart from its last backup and its last check. */
export function warningOf(target: Planned): BackupTarget["warning"] {
  const { reason: error, fault } = target.state.postponedDeletion ?? {};
  // Disks that take turns are absent on purpose.
  const probed = target.otherDisks?.length ? undefined : probeFailure(target);
  return probed ?? (error && fault ? { error, fault } : undefined);
}

/** The disks that are not in use. Each has its own deadline, because the backups to the disk in use do not renew it. */
function otherDiskConditions({ name, addedAt, plan, otherDisks = [] }: Planned, now: number): Condition[] {
  const everyMs = 1000 * (plan.every_seconds ?? Number.POSITIVE_INFINITY);
  const allowedMs = Math.max(otherDisks.length * longestTurnMs, everyMs) + swapGraceMs;
  return otherDisks.flatMap(({ id: disk, state }) => {
    if (state.damage !== null) return otherDiskDamaged.raise({ name, disk, error: state.damage });
    const error = faultOf({ state });
    if (error !== undefined) return otherDiskFailed.raise({ name, disk, error });
    const ageMs = now - pastTime(backedUpAt(state) ?? state.returnedAt ?? addedAt, now);
    return ageMs > allowedMs ? diskOverdue.raise({ name, disk, lastSuccessAt: state.lastSuccessAt }) : [];
  });
}

export function backupConditions(
  target: Planned,
  now: number,
  offlineRunner: OfflineRunner = null,
): Condition[] {
  const { name, kind, url, addedAt, plan, state, otherDisks = [] } = target;
  const { lastBackup, lastVerify, firstStoredAt, damage } = state;
  const states = [state, ...otherDisks.map((disk) => disk.state).filter((one) => one.damage === null)];
  const isLate = states.every((one) => isOverdue(backedUpAt(one) ?? addedAt, plan.every_seconds, now));
  // No disk is connected while the owner carries one disk away and fetches the next.
  const isSwapping = otherDisks.length > 0 && state.unreachable !== null && plan.every_seconds !== null;
  if (isSwapping && offlineRunner === null && damage === null && !isLate)
    return otherDiskConditions(target, now);
  const conditions = stoppedConditions(target, offlineRunner);
  const isStopped = conditions.length > 0;
  // The operations that follow a disk's return show whether an earlier failure persists.
  const retriedAt = plan.every_seconds === null ? 0 : returnTime(state, now);
  if (lastBackup?.error != null && Date.parse(lastBackup.at) >= retriedAt)
    conditions.push(
      backupFailed.raise({
        ...{ name, kind, url },
        // A probe has found another cause since.
        fault: isStopped ? undefined : lastBackup.fault,
        at: lastBackup.at,
        error: lastBackup.error,
        pendingKeep: plan.pendingKeep?.rule,
      }),
    );
  const advancing = isStopped ? null : advancingOperation(state, now);
  const isFirstBackupAdvancing = advancing === "backup" && firstStoredAt === null;
  const lastSuccessAt =
    states
      .flatMap((one) => one.lastSuccessAt ?? [])
      .sort()
      .at(-1) ?? null;
  if (!isFirstBackupAdvancing && isLate) conditions.push(backupOverdue.raise({ name, lastSuccessAt }));
  const postponed = state.postponedDeletion;
  if (postponed?.fault !== undefined)
    conditions.push(
      deletionRefused.raise({ name, kind, url, error: postponed.reason, fault: postponed.fault }),
    );
  else if (postponed !== null) {
    const postponedMs = lastBackup === null ? 0 : Date.parse(lastBackup.at) - pastTime(postponed.since, now);
    conditions.push(
      ...notPruned.raiseAfter(postponedMs, { name, at: postponed.since, error: postponed.reason }),
    );
  }
  if (damage !== null) {
    conditions.push(backupDamaged.raise({ name, error: damage }));
  } else if (lastVerify?.error != null) {
    // No check can run until the cause of the stopped backups is removed.
    if (!isStopped && Date.parse(lastVerify.at) >= retriedAt)
      conditions.push(
        checkFailed.raise({ name, kind, url, error: lastVerify.error, fault: lastVerify.fault }),
      );
  } else if (
    firstStoredAt !== null &&
    advancing !== "verify" &&
    now - returnTime(state, now) > longestGraceMs &&
    // A check that has paused for a backup continues afterwards.
    !Object.values(state.unfinishedChecks).some(({ at }) => now - pastTime(at, now) <= longestGraceMs) &&
    isOverdue(lastVerify?.at ?? firstStoredAt, plan.verify_every_seconds, now)
  ) {
    conditions.push(checkOverdue.raise(name));
  }
  return [...conditions, ...otherDiskConditions(target, now)];
}
