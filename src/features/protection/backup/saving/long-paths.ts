// restic opens whole paths, which Linux limits to 4,096 bytes. SMB clients can create longer paths.
import type { Entry } from "../catalog.ts";

export const longPathsError = "it contains paths of more than 4,096 bytes";

const deepestFolderBytes = 2048;
const shownCharacters = 40;

/**
 * What to record for an error of restic. One folder stands for all paths in it that are too long, because they can be
 * more than a backup may list.
 */
export function unreadablePath(path: string, error: string): [path: string, error: string] {
  if (error !== "file name too long") return [path, error];
  const names = path.split("/").slice(0, -1);
  while (Buffer.byteLength(names.join("/")) > deepestFolderBytes) names.pop();
  return [names.join("/"), longPathsError];
}

/** Null if the copy lacks nothing else. Like the incident of a mass change, the text names only a top-level folder. */
export function longPathsText({ unreadable = [] }: Pick<Entry, "unreadable">, backup: string): string | null {
  const [first] = unreadable;
  if (first === undefined || unreadable.some(({ error }) => error !== longPathsError)) return null;
  const name = [...first.path.replace(/\/.*/s, "")];
  const shown = name.length > shownCharacters ? `${name.slice(0, shownCharacters).join("")}…` : name.join("");
  return `all other files are saved, but some paths in the folder ${JSON.stringify(shown)} have more than 4,096 bytes; shorten the names of the folders in it, or move its deepest folders up; \`microceph backup list --backup ${backup}\` names each such folder`;
}

/** For viewers, who may not learn the names of users' folders. */
export function withoutLongPathFolder(text: string): string {
  return text.replace(/(?<=some paths in )the folder "(?:[^"\\]|\\.)*"?/g, "a folder");
}
