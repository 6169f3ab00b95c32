import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { CephWork } from "#node/define-job.ts";
import { readSecrets, requireDiskOf, requireSameRepository, useRepository } from "./access.ts";
import type { Fault, Operation } from "./contract.ts";
import type { Repository } from "./restic/repository.ts";
import { faultIn } from "./restic/restic-errors.ts";
import { confirmRunner, isolationMs } from "./runner.ts";
import { withEarlierProgress, withProgress } from "./schedule.ts";
import { DiskRotation } from "./targets/rotation.ts";
import { changeState, type Target, type TargetState } from "./targets/stored-targets.ts";
import { BackupTurns, turnOf } from "./turns.ts";
import { watched } from "./watched.ts";

export interface OnTarget {
  readonly target: Target;
  readonly repository: Repository;
  readonly passphrase: string;
  /** Aborted when the operation has to stop. */
  readonly signal: AbortSignal;
  /** Throws if this member may no longer write to the target. */
  readonly confirm: () => Promise<void>;
  /** Reports that the operation has advanced, in its job and in the target's state. `bytes` is a backup's position. */
  readonly report: (percent: number, step: string, bytes?: number) => void;
  /** Changes the target's state in the document. */
  readonly record: (change: (state: TargetState) => Partial<TargetState>) => void;
}

const fields = {
  backup: { attempt: "attemptedAt", outcome: "lastBackup" },
  verify: { attempt: "verifyAttemptedAt", outcome: "lastVerify" },
} as const;
const longestErrorText = 1500;
/** Progress is written to the document at most this often. */
const progressIntervalMs = 600_000;

/**
 * Runs an operation on the target's runner, and publishes that it runs and how it ended. An operation that is interrupted
 * by a crash or by the loss of the role stays published as running, so that the runner, whoever that is, continues it.
 * @param atStart what else changes in the target's state when the operation begins
 */
export function operate<T>(
  operation: Operation,
  reference: Parameters<DiskRotation["useConnectedDisk"]>[1],
  work: CephWork,
  act: (on: OnTarget) => Promise<T>,
  atStart?: (target: Target) => Partial<TargetState>,
): Promise<T> {
  const { cluster, daemon } = work;
  const { name } = reference;
  let { id } = reference;
  const time = (): string => new Date(daemon.now()).toISOString();
  const record: OnTarget["record"] = (change) => changeState(cluster, id, change);
  const end = (error: string | null, fault?: Fault): void =>
    record(({ running }) => ({
      running: null,
      ...(operation === "backup" && running && { lastBackupMs: daemon.now() - Date.parse(running.since) }),
      // The result of an earlier probe is outdated.
      ...((error === null || fault !== undefined) && { unreachable: null }),
      [fields[operation].outcome]: { at: time(), error, ...(fault && { fault }) },
    }));

  work.report(0, `waiting for another operation on ${name}`);
  return daemon.resident(BackupTurns).run([turnOf(name)], async () => {
    work.report(0, `connecting to ${name}`);
    // A daemon that has just started learns only from the others whether it is still the runner.
    const patience = daemon.steadyNow() + isolationMs;
    while (!cluster.quorum.report().ok && daemon.steadyNow() < patience)
      await daemon.events.next(work.signal, 500);
    work.signal.throwIfAborted();
    const rotation = daemon.resident(DiskRotation);
    const target = await rotation.useConnectedDisk(work, reference, operation === "backup");
    id = target.id;
    confirmRunner(cluster, target);
    const started = { operation, node: cluster.self, job: work.id, since: time() };
    const running = withEarlierProgress(started, target.state);
    record(() => ({ ...atStart?.(target), running, [fields[operation].attempt]: running.since }));
    let publishedAt = daemon.steadyNow();
    const report: OnTarget["report"] = (percent, step, bytes) => {
      work.report(percent, step);
      if (daemon.steadyNow() - publishedAt < progressIntervalMs) return;
      publishedAt = daemon.steadyNow();
      try {
        record(() => ({ running: withProgress(running, { at: time(), step, bytes }) }));
      } catch (error) {
        daemon.log.warn({ error: messageOf(error) }, "could not publish the progress of a backup target");
      }
    };
    try {
      const confirmDisk = await requireDiskOf(work, target);
      const confirm = async (): Promise<void> => {
        confirmRunner(cluster, target);
        await confirmDisk();
      };
      const result = await watched(work, confirm, async (signal) => {
        // This comes first, because a backup seals the cluster's keys with the passphrase.
        if (target.state.passphrase === "old")
          await rotation.finishUnlessRestoring({ ...work, signal }, name);
        const secrets = await readSecrets({ ceph: work.ceph, signal }, id);
        const access = { location: target, secrets, limitBytes: target.plan.limit_bytes };
        return useRepository({ daemon, signal }, access, async (repository) => {
          await requireSameRepository(target, repository);
          return act({ target, repository, passphrase: secrets.passphrase, signal, confirm, report, record });
        });
      });
      end(null);
      return result;
    } catch (error) {
      if (work.signal.aborted || isMicrocephError(error, "LEASE_LOST")) throw error;
      const hasNothingToCheck = isMicrocephError(error, "NOT_FOUND") && target.state.firstStoredAt === null;
      if (isMicrocephError(error, "CANCELLED") || (operation === "verify" && hasNothingToCheck))
        record(() => ({ running: null }));
      else end(messageOf(error).slice(0, longestErrorText), faultIn(error));
      throw error;
    }
  });
}
