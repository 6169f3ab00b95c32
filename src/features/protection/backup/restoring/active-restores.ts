import { z } from "zod";
import { time } from "#api/contract/shape.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { KnowsMembers, WritesDocument } from "#node/member/member-roles.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { watched } from "../watched.ts";

// A restore takes no lock in the repository, so that it works on full and read-only media. Its member announces it in
// the document instead, and the runner deletes no data meanwhile. A member runs one restore at a time.

export const restoringEntry = new EntryKind({
  key: "backup.restoring.",
  schema: z.object({ url: z.string(), since: time }),
  merge: "observed",
});
/** A lost member never withdraws its announcement. */
const announcementLifetimeMs = 7 * 86_400_000;
const renewalIntervalMs = 3_600_000;

export async function announceRestore<Result>(
  { self, document }: Pick<KnowsMembers, "self"> & Pick<WritesDocument, "document">,
  { url, now }: { readonly url: string; readonly now: () => number },
  restore: () => Promise<Result>,
): Promise<Result> {
  const id = self.toLowerCase();
  const announce = (): void =>
    restoringEntry.put(document, { url, since: new Date(now()).toISOString() }, id);
  announce();
  // The last announcement stays valid, so a failed renewal can wait for the next one.
  const renewal = new PeriodicTask(announce, () => undefined);
  renewal.start(renewalIntervalMs);
  try {
    return await restore();
  } finally {
    await renewal.stop();
    restoringEntry.remove(document, id);
  }
}

/** @param url null for any repository */
export function isBeingRestoredFrom(services: DesiredServices, url: string | null, now: number): boolean {
  return [...restoringEntry.all(services).values()].some(
    (restore) =>
      restore.url === (url ?? restore.url) &&
      Math.abs(now - Date.parse(restore.since)) < announcementLifetimeMs,
  );
}

/**
 * Runs a deletion of old backups, and stops it as soon as a restore is announced. restic can be interrupted at any point
 * of a deletion. Returns why the deletion was postponed, or null.
 */
export function deleteUnlessRestoring(
  isRestoring: () => boolean,
  signal: AbortSignal,
  deletion: (signal: AbortSignal) => Promise<string | null>,
): Promise<string | null> {
  const check = async (): Promise<void> => {
    if (isRestoring()) throw new MicrocephError("BACKUP_TARGET_LOCKED", "a restore is reading the backups");
  };
  return watched({ signal }, check, deletion).catch((error: unknown) => {
    if (!isMicrocephError(error, "BACKUP_TARGET_LOCKED")) throw error;
    return error.message;
  });
}
