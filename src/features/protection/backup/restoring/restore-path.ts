import { basename } from "node:path/posix";
import { MicrocephError } from "#errors/microceph-error.ts";
import { fileNamingOf } from "#features/storage/share-volumes/file-naming.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { CephWork } from "#node/define-job.ts";
import type { Entry } from "../catalog.ts";
import type { RestoreSelection } from "../contract.ts";
import { sourceIdOf, storedCopies } from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import type { Snapshot } from "../restic/tags.ts";
import { shareOfCopy } from "../sources/identity.ts";
import { disksOf, targetsIn } from "../targets/stored-targets.ts";
import { type ChosenCopy, completingCopy, type OpenBackup } from "./restore-choice.ts";
import { checksumsTagOf, locateEntry, storedRequest } from "./restore-damage.ts";
import { relativePath, selectEntries } from "./restore-selection.ts";

interface Opened {
  readonly repository: Repository;
  readonly snapshots: readonly Snapshot[];
  readonly backups: readonly [OpenBackup, ...OpenBackup[]];
}

export interface CopyWithPath extends ChosenCopy {
  /** True if the copy is older than the backup that the restore has opened. */
  readonly isOlder: boolean;
}

/** The copies of the same source that are older than this copy, newest first. A namesake's copies do not count. */
function olderCopies({ entry, backup: { catalog } }: ChosenCopy): Entry[] {
  const all = [...catalog.entries, ...(catalog.earlier ?? [])];
  const own = all.filter((one) => sourceIdOf(one) === sourceIdOf(entry));
  return own.slice(own.indexOf(entry) + 1);
}

/**
 * The newest copy of the selected source that has the path. A backup that the user has named has only its own copy, and
 * the copy that completes it. Returns undefined if the restore has no path or no copy. Throws BACKUP_INCOMPLETE.
 */
export async function copyWithPath(
  opened: Opened,
  selection: RestoreSelection,
  { cluster, report }: Pick<CephWork, "cluster" | "report">,
): Promise<CopyWithPath | undefined> {
  const { repository, backups, snapshots } = opened;
  const { id } = selection;
  if (selection.path === undefined) return undefined;
  const [newest] = selectEntries(backups[0].catalog, selection);
  if (newest === undefined) return undefined;
  const { source, definition } = newest;
  const path = definition.kind === "bucket" ? selection.path : relativePath(selection.path);
  const settings = definition.kind === "share" ? definition.settings : undefined;
  const share = settings && shareOfCopy(cluster.document.view().services, newest);
  const naming = settings === undefined ? "exact" : fileNamingOf(share ?? settings);
  const heads = [{ entry: newest, backup: backups[0] }, completingCopy(newest, backups) ?? []].flat();
  const copies = heads
    .flatMap((head) => [
      { ...head, isOlder: false },
      ...(id === undefined ? olderCopies(head) : []).map((older) => ({
        ...head,
        // A missing source is created with its last name and access lists. A present share needs the files' writer.
        entry: { ...older, source, definition: share === undefined ? definition : older.definition },
        isOlder: true,
      })),
    ])
    .filter(({ entry }) => storedCopies([entry], snapshots).length > 0);
  for (const copy of copies) {
    report(0, `looking for the path in the copy of ${copy.entry.at.slice(0, 10)}`);
    if (await hasPath(opened, copy.entry, { path, naming })) return copy;
  }
  if (copies.length === 0) return undefined;
  const disks =
    targetsIn(cluster)
      .map(disksOf)
      .find((all) => all.some(({ url }) => url === repository.url)) ?? [];
  const repositoryId = disks.length > 1 ? await repository.id() : undefined;
  const others = disks.filter((one) => repositoryId !== undefined && one.repositoryId !== repositoryId);
  const hint = [
    ...(id === undefined ? [] : ["To use the newest backup that has the path, leave out --backup."]),
    ...others.map((disk) => `The backup disk ${disk.id} was not searched.`),
    // No button: a restore's result has only the message of a source's error.
    definition.kind === "bucket"
      ? "--path takes one object's whole key. For several objects, restore the whole bucket with --as."
      : `To search the recycle bin, the snapshots and all connected backup disks for this name, run \`microceph find ${shellWord(basename(path).replace(/^-/, "*"))} ${shellWord(source)}\`.`,
  ];
  const problem =
    id === undefined
      ? `no backup of ${source} in this repository contains ${path}`
      : `the backup ${id} of ${source} does not contain ${path}`;
  throw new MicrocephError("BACKUP_INCOMPLETE", problem, { hint: hint.join(" ") });
}

async function hasPath(
  { repository, snapshots }: Opened,
  entry: Entry,
  wanted: { readonly path: string; readonly naming: string },
): Promise<boolean> {
  const stored = storedRequest({ repository, ...(await locateEntry(repository, entry, snapshots)) });
  const checksums = snapshots.filter((one) => one.tags.includes(checksumsTagOf(entry)));
  const request = { ...stored, ...wanted, checksums: checksums.map(({ id }) => id) };
  const name =
    entry.definition.kind === "bucket" ? "backup.bucket_parts:has_object" : "backup.contents:has_path";
  return (await repository.run({ name, request })) === true;
}
