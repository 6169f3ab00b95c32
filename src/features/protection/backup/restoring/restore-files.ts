import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { FileNaming } from "#features/storage/share-volumes/file-naming.ts";
import { sharesDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import {
  type Shortage,
  shortage,
  shortageRemedy,
  shortageText,
  type WritableBytes,
} from "#features/storage/snapshots/restoring/restore-space.ts";
import type { FileOwner } from "#features/storage/snapshots/sources.ts";
import type { Target } from "#features/storage/snapshots/target.ts";
import { clause } from "#health/text.ts";
import type { Json } from "#ids/json.ts";
import type { RunOptions } from "../restic/repository.ts";
import { recordingLoss, storedRequest } from "./restore-damage.ts";
import { permissionsText } from "./restored-access.ts";
import type { Restoring } from "./restoring.ts";

const answer = z.object({
  directory: z.string().nullable(),
  shortage: shortage.optional(),
  /** The existing directories that will get their permissions from the backup. */
  changed: z.array(z.string()).default([]),
});

export interface Destination extends Pick<RunOptions, "mount" | "cwd"> {
  readonly mayCopy: boolean;
  /** Thrown instead of writing any file. A directory that the restore would skip causes no error. */
  readonly refusal?: MicrocephError | undefined;
  readonly target: Target;
  readonly naming: FileNaming;
  /** Set if the share's writer or its squashing has changed since the backup. */
  readonly newOwner?: FileOwner | undefined;
  readonly pendingBinSeconds?: number | undefined;
  readonly writable: WritableBytes;
  /** The RADOS namespace of each folder that has one, if the destination is a file system. */
  readonly namespaces?: Readonly<Record<string, string>>;
}

/** The directory with the shares, relative to the root of a file system; null for a share. */
export function sharesIn({ kind }: Target): string | null {
  return kind === "fs" ? sharesDirectory.slice(1) : null;
}

/** Only the message of a source's error reaches the user, so it contains the remedies. */
export function shortageError(lack: Shortage, target: Target, pendingBinSeconds?: number): MicrocephError {
  const remedies = [
    clause(shortageRemedy(lack, target, pendingBinSeconds)),
    ...(target.kind === "image" || lack.limit === "unknown" ? [] : ["restore a part with --path"]),
    ...(target.kind === "share" && lack.limit === "quota" ? ["restore to a new share with --as"] : []),
  ];
  return new MicrocephError(
    "RESTORE_REFUSED",
    `${shortageText(lack)}. To continue, ${remedies.join(", or ")}`,
  );
}

/**
 * Fills a directory that is empty, apart from what other restores have put there (`backup/placement.py`). If it has files,
 * the backup goes to a new directory in it if `mayCopy` is set. Returns the name of that directory, "" for the directory
 * itself, or null if nothing was restored. Throws RESTORE_REFUSED if the files do not fit.
 */
export async function restoreFiles(
  restoring: Omit<Restoring, "work" | "isNamed" | "newName">,
  {
    mayCopy,
    refusal,
    target,
    naming,
    newOwner,
    pendingBinSeconds,
    writable,
    namespaces = {},
    ...directory
  }: Destination,
): Promise<string | null> {
  const { repository, path, copyName, resumed, remember, announce } = restoring;
  const onMessage = recordingLoss(restoring);
  const run = async (task: string, request: Record<string, Json>): Promise<string | null> => {
    const shared = {
      ...storedRequest(restoring),
      path: path ?? null,
      name: copyName,
      naming,
      newOwner: newOwner === undefined ? null : { ...newOwner },
    };
    const command = { name: task, request: { ...shared, shares: sharesIn(target), ...request } };
    const result = await repository.run(command, { ...directory, onMessage });
    const { directory: chosen, shortage: lack, changed } = answer.parse(result);
    if (lack !== undefined) throw shortageError(lack, target, pendingBinSeconds);
    if (changed.length > 0) announce(`${target.kind}:${target.name}`, permissionsText(changed));
    return chosen;
  };
  if (refusal !== undefined) {
    const wouldWrite =
      mayCopy || resumed.directory !== undefined || (await run("backup.files:probe", { writable })) !== null;
    if (wouldWrite) throw refusal;
    return null;
  }
  if (resumed.directory !== undefined) {
    const placed = await run("backup.files:place", { directory: resumed.directory });
    if (placed !== null) return placed;
    remember({ directory: undefined });
  }
  const chosen = await run("backup.files:fill", { writable, namespaces, beside: mayCopy });
  if (chosen === null) return null;
  remember({ directory: chosen });
  const placed = await run("backup.files:place", { directory: chosen });
  if (placed !== null) return placed;
  throw new MicrocephError("BACKUP_INCOMPLETE", "a client has moved or deleted the restored files");
}
