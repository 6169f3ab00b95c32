import { formatBytes } from "#ids/byte-size.ts";
import { shellWord } from "#ids/shell-word.ts";
import { currentSnapshotId, type Entry } from "../catalog.ts";
import type { RestoreResult, RestoreSelection } from "../contract.ts";
import type { Snapshot } from "../restic/tags.ts";
import { lastCopiesIn, type OpenBackup } from "./restore-choice.ts";
import { isSelected } from "./restore-selection.ts";

// What a restore has left out, although the owner may expect it. `from` is the argument of `--from`.

export function restoreCommand({ source }: Entry, from: string, id: string | undefined): string {
  return `\`microceph backup restore ${shellWord(source)} --from ${shellWord(from)} --backup ${id}\``;
}

/** Such as `3.2 GiB, read at 2027-01-02 02:00 UTC`. */
export function copyText({ bytes, at }: Pick<Entry, "bytes" | "at">): string {
  return `${formatBytes(bytes)}, read at ${at.slice(0, 16).replace("T", " ")} UTC`;
}

/** The sources that match a wildcard or a restore of everything, but are left out or come from an earlier day. */
export function gapsOf(
  { id, catalog: { at, failures, entries } }: OpenBackup,
  selection: Pick<RestoreSelection, "sources">,
  from: string,
): RestoreResult["skipped"] {
  const isImplied = ({ source }: Pick<Entry, "source">): boolean =>
    isSelected(source, selection) && (source.endsWith("*") || !selection.sources.includes(source));
  const failed = failures.filter(isImplied).flatMap(({ source }) => {
    const older = entries.find((entry) => entry.source === source);
    if (older?.unreadable !== undefined && older.at >= at) return [];
    const rest = older === undefined ? "" : `, so the newest copy is from ${older.at}`;
    return { source, reason: `the backup of this source failed${rest}` };
  });
  const gone = entries
    .filter((one) => one.removed && one.definition.kind !== "cluster" && isImplied(one))
    .map((one) => ({
      source: one.source,
      reason: `not restored, because it was deleted or excluded before the backup; to restore its last copy, run ${restoreCommand(one, from, id)}`,
    }));
  return [...failed, ...gone];
}

/** One sentence for each other source that has had the name of a chosen copy. */
export function namesakeNotes(
  chosen: readonly Entry[],
  backups: readonly OpenBackup[],
  snapshots: readonly Snapshot[],
  from: string,
): string[] {
  const byName = Map.groupBy(chosen, ({ source }) => source);
  const isChosen = (entry: Entry): boolean | undefined =>
    byName.get(entry.source)?.some((one) => one === entry || (one.sourceId ?? null) === entry.sourceId);
  return lastCopiesIn(backups)
    .filter(({ entry }) => entry.source !== "cluster" && isChosen(entry) === false)
    .map(({ entry, backup }) => {
      const other = backup === backups[0] ? "another source" : "another cluster's source";
      const command = restoreCommand(entry, from, currentSnapshotId(entry, snapshots));
      return `The repository also has a copy of ${other} with the name ${entry.source} (${copyText(entry)}). To restore that copy, run ${command}.`;
    });
}
