// Asks for and describes the deletions and renames that belong to a search, for the terminal and the page.
import type { ChangeSearch, FileChange, FoundChanges } from "#features/access/smb/contract.ts";
import type { FoundFiles } from "../contract.ts";

const mostFiles = 200;

/** The files whose folders may have been deleted or renamed. A copy of a former share says nothing about the present one. */
export function filesToExplain({ versions }: FoundFiles): ChangeSearch["files"] {
  return versions
    .filter(({ source, path, copy }) => source.startsWith("share:") && path.includes("/") && !copy?.former)
    .filter(({ kept_in }) => kept_in === undefined)
    .slice(0, mostFiles)
    .map(({ source, path, copy }) => ({
      share: (copy?.renamed_to ?? source).slice("share:".length),
      path,
      seen_at: copy?.at ?? null,
    }));
}

export function unreadChanges(reason: string): FoundChanges {
  return {
    changes: [],
    since: null,
    gaps: [`The record of deletions and renames could not be read: ${reason}`],
  };
}

/** The names are quoted, so that no name can pass for the rest of a sentence. */
export function actionText({ action, to }: FileChange): string {
  if (action === "deleted") return "Deleted";
  return to === null ? "Renamed" : `Renamed to ${JSON.stringify(to)}`;
}

export function coverageText(
  { changes, since }: FoundChanges,
  timeText: (time: string) => string,
): string | null {
  if (since === null) return null;
  return changes.length === 0
    ? `No matching deletion or rename by SMB is recorded since ${timeText(since)}.`
    : `Deletions and renames by SMB since ${timeText(since)}, newest first:`;
}
