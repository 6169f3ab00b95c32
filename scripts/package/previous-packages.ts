import { globSync, mkdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";

const keptBuilds = 3;

/**
 * Moves the files of earlier builds to the subdirectory `previous`, because the manual names a package by a pattern that
 * must match only one. The owner may need them to undo an update, so the last three of each kind are kept.
 * @param current the names of the new build's files
 */
export function setEarlierBuildsAside(directory: string, pattern: string, current: readonly string[]): void {
  const previous = join(directory, "previous");
  for (const name of globSync(pattern, { cwd: directory }).filter((one) => !current.includes(one))) {
    mkdirSync(previous, { recursive: true });
    renameSync(join(directory, name), join(previous, name));
  }
  const builtAt = (name: string): number => statSync(join(previous, name)).mtimeMs;
  const newestFirst = globSync(pattern, { cwd: previous }).sort((a, b) => builtAt(b) - builtAt(a));
  // A kind is an ending such as `_amd64.deb` or `.tgz`.
  for (const names of Map.groupBy(newestFirst, (name) => /_[^_]+$|\.\w+$/.exec(name)?.[0]).values()) {
    for (const name of names.slice(keptBuilds)) rmSync(join(previous, name));
  }
}
