import { randomBytes } from "node:crypto";
import type { Logger } from "pino";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { backupSnapshotName } from "#features/storage/share-volumes/previous-versions.ts";
import type { SnapshotStore } from "#features/storage/snapshots/store.ts";

/** The snapshot is also removed after a cancellation, so the removal has a deadline of its own. */
const removalTimeoutMs = 30_000;

export interface SnapshotOwner {
  /** The ID of the backup target. */
  readonly targetId: string;
  /** Whether a backup target with this ID exists. */
  readonly isTarget: (id: string) => boolean;
  readonly log: Pick<Logger, "warn">;
  readonly signal: AbortSignal;
}

/**
 * Runs the work on a new snapshot in Ceph, after removing the snapshots that interrupted backups to the same target
 * or to a removed target have left.
 * Each name is used once, so that a member that has lost its role cannot put another snapshot in the place of its successor's.
 * @param work calls `onVerified` if it has itself found the snapshot intact after its last read, and may then remove it
 * @param listed the names of the snapshots, if they are already known
 */
export async function withSnapshot<T>(
  store: Pick<SnapshotStore, "names" | "create" | "remove">,
  { targetId, isTarget, log, signal }: SnapshotOwner,
  work: (snapshot: string, onVerified: (isRemoved: boolean) => void) => Promise<T>,
  listed?: readonly string[],
): Promise<T> {
  const prefix = `backup-${targetId}-`;
  const name = prefix + randomBytes(3).toString("hex");
  const remove = (snapshot: string): Promise<void> =>
    store
      .remove(snapshot, AbortSignal.timeout(removalTimeoutMs))
      .catch((error: unknown) =>
        log.warn({ snapshot, error: messageOf(error) }, "could not remove a backup's snapshot"),
      );
  for (const left of listed ?? (await store.names(signal))) {
    const owner = backupSnapshotName.exec(left)?.[1];
    if (left.startsWith(prefix) || (owner !== undefined && !isTarget(owner))) await remove(left);
  }
  let [isVerified, isRemoved] = [false, false];
  try {
    await store.create(name, signal);
    const result = await work(name, (removed) => {
      [isVerified, isRemoved] = [true, removed];
    });
    // A removed snapshot can read as zeros, without any error.
    if (!isVerified && !(await store.names(signal)).includes(name))
      throw new MicrocephError(
        "BACKUP_INCOMPLETE",
        `the snapshot ${name} was removed while it was being read`,
      );
    return result;
  } finally {
    if (!isRemoved) await remove(name);
  }
}
