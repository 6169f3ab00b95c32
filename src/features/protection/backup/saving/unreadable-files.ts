import { MicrocephError } from "#errors/microceph-error.ts";
import { isLossOf, type RecordedLoss } from "#features/storage/snapshots/lost-data.ts";
import { counted } from "#ids/counted.ts";
import type { Catalog, Entry } from "../catalog.ts";
import type { SourceFailure } from "../contract.ts";
import { numberOf, type Snapshot, tags } from "../restic/tags.ts";
import { longPathsText } from "./long-paths.ts";

type UnreadableFile = NonNullable<Entry["unreadable"]>[number];

/** With more unreadable files than this, the source fails, and its previous copy remains the newest. */
export const mostUnreadable = 1000;

const longestShownPath = 300;

const isWithin = (path: string, directory: string): boolean => `${path}/`.startsWith(`${directory}/`);

/**
 * Adds to each unreadable file the last backup from before its error.
 * @param previous the previous catalog, and its entry for the same source
 */
export function withLastBackups(
  files: readonly UnreadableFile[],
  previous: { readonly catalog: Snapshot; readonly entry: Pick<Entry, "unreadable"> } | null,
): UnreadableFile[] {
  if (previous === null) return [...files];
  const { catalog, entry } = previous;
  const earlier = entry.unreadable ?? [];
  const keeps = numberOf(catalog) === 0 ? catalog.id : tags.number(numberOf(catalog));
  const current = files.map((file) => {
    const [closest] = earlier
      .filter(({ path }) => isWithin(file.path, path))
      .sort((a, b) => b.path.length - a.path.length);
    return { ...(closest ?? { backup: catalog.id, keeps }), ...file };
  });
  // A directory that has become unreadable hides the errors of its files.
  const hidden = earlier.filter(
    ({ path }) => !files.some((one) => one.path === path) && files.some((one) => isWithin(path, one.path)),
  );
  return [...current, ...hidden];
}

/**
 * Data that was given up reads as zeros without an error. A copy therefore counts as incomplete until that data has been
 * restored, which keeps the intact copies. Throws BACKUP_INCOMPLETE if data was given up while the source was read.
 */
export function withLosses<Copy extends Pick<Entry, "unreadable">>(
  copy: Copy,
  source: Parameters<typeof isLossOf>[1],
  before: readonly RecordedLoss[],
  after: readonly RecordedLoss[],
): Copy {
  const own = after.filter((one) => one.isLive && isLossOf(one, source));
  if (own.some(({ id, at }) => !before.some((one) => one.id === id && one.at === at)))
    throw new MicrocephError(
      "BACKUP_INCOMPLETE",
      "data was given up during the backup, and may have been read as zeros",
    );
  const paths = new Set(own.flatMap(({ path, isOpen }) => (isOpen ? path : [])));
  const others = (copy.unreadable ?? []).filter(({ path }) => !paths.has(path));
  const lost = [...paths].map((path) => ({ path, error: "a part of it was given up" }));
  return lost.length === 0 ? copy : { ...copy, unreadable: [...others, ...lost] };
}

/** Names the first files that a copy lacks, and the backups that may still hold them. */
function unreadableText(files: readonly UnreadableFile[]): string {
  const shown = files.slice(0, 3).map(({ path, error, backup }) => {
    const kept = backup === undefined ? "" : `; the last backup from before this error is ${backup}`;
    // `backup list` shows the whole path.
    const start =
      path.length > longestShownPath ? `${path.slice(0, longestShownPath).toWellFormed()}…` : path;
    return `${JSON.stringify(start)} (${error}${kept})`;
  });
  const rest = files.length > shown.length ? `, and ${files.length - shown.length} more` : "";
  return `the backup lacks ${counted(files.length, "path")} that could not be read: ${shown.join(", ")}${rest}`;
}

/** Creates the error for files that a backup could not read. `namesFiles` hides their names from viewers and alerts. */
export function unreadableError(files: readonly UnreadableFile[]): MicrocephError {
  return new MicrocephError("BACKUP_INCOMPLETE", unreadableText(files), { data: { namesFiles: true } });
}

/** The sources whose copies lack files. */
export function incompleteCopies(entries: readonly Entry[]): SourceFailure[] {
  return entries.flatMap(({ source, unreadable }) =>
    unreadable === undefined ? [] : { source, error: unreadableText(unreadable), names_files: true },
  );
}

/** Viewers and alerts get the error of a backup, and may not learn the names of users' files. */
export function withoutFileNames(
  { failures, entries }: Pick<Catalog, "failures" | "entries">,
  backup: string,
): SourceFailure[] {
  // No button: a backup's result has only one text for each source.
  const error = `some files could not be read, which \`microceph backup list --backup ${backup}\` names`;
  return failures.map((one) => {
    if (!one.names_files) return one;
    // If a source has failed completely, the catalog lists an older copy, whose unreadable files do not explain this failure.
    const copy = entries.find(
      ({ source, unreadable }) =>
        source === one.source && unreadable && unreadableText(unreadable) === one.error,
    );
    return { source: one.source, error: longPathsText(copy ?? {}, backup) ?? error };
  });
}
