// Points a restore to the held copy of a share, if the chosen copy was read after a mass change.

import { backupHold, heldChanges, type MassChange } from "#features/storage/share-volumes/change-holds.ts";
import { lossText } from "#features/storage/snapshots/mass-changes/conditions.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { currentSnapshotId, type Entry } from "../catalog.ts";
import type { RestoreResult, RestoreSelection } from "../contract.ts";
import { keyOf, readHistory, sourceIdOf, storedCopies } from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import type { Snapshot } from "../restic/tags.ts";
import { heldCopies } from "../saving/retention.ts";
import type { OpenBackup } from "./restore-choice.ts";
import { copyText, restoreCommand } from "./restore-notes.ts";

export interface SuspectCopy {
  readonly suspect: Entry;
  readonly good: Entry;
  readonly change: MassChange;
  /** Whether the restore reads the good copy instead. */
  readonly isReplaced: boolean;
}

/** Only this cluster's document knows of a release. For a lost cluster, its newest catalog has the holds. */
export async function suspectCopies(
  cluster: ReadsDocument,
  repository: Pick<Repository, "read">,
  snapshots: readonly Snapshot[],
  { id, isOwn, catalog }: OpenBackup,
  selection: RestoreSelection,
): Promise<SuspectCopy[]> {
  const own = heldChanges(cluster.document.view().services);
  const host = snapshots.find((one) => one.id === id)?.host;
  if (host === undefined || (isOwn && own.length === 0)) return [];
  const { newest, copies } = await readHistory(repository, snapshots, host);
  const changes = (isOwn ? own : (newest?.catalog.holds ?? [])).toSorted(
    (a, b) => Date.parse(a.before) - Date.parse(b.before),
  );
  // The owner gets a copy that they have named, and the newest version of a path.
  const isNamed =
    (selection.id !== undefined && selection.sources.length > 0) || selection.path !== undefined;
  return [...catalog.entries, ...(catalog.earlier ?? [])].flatMap((suspect) => {
    const time = Date.parse(suspect.at);
    const change = changes.find(
      ({ path, before, restoredAt, isRestoredElsewhere }) =>
        path === suspect.sourceId &&
        Date.parse(before) < time &&
        (restoredAt === undefined || isRestoredElsewhere || time < Date.parse(restoredAt)),
    );
    if (change === undefined) return [];
    const related = storedCopies(copies, snapshots).filter((one) => sourceIdOf(one) === change.path);
    const [good] = heldCopies(related, backupHold(change));
    if (good === undefined || good.at >= suspect.at) return [];
    // After the loss of one folder, the newer copy has the owner's later work in all other folders.
    const isDetected = change.removedWhile === undefined;
    const isReplaced = !isNamed && isDetected && (change.isShareWide || selection.as !== undefined);
    return { suspect, good: { ...good, removed: suspect.removed }, change, isReplaced };
  });
}

export function withGoodCopies(backup: OpenBackup, suspects: readonly SuspectCopy[]): OpenBackup {
  const entries = backup.catalog.entries.map((entry) => {
    const good = suspects.find(({ suspect, isReplaced }) => isReplaced && suspect === entry)?.good;
    // The share may have been renamed since its held copy.
    return good === undefined ? entry : { ...good, source: entry.source };
  });
  return { ...backup, catalog: { ...backup.catalog, entries } };
}

/** @param from the argument of `--from` */
export function suspectNotes(
  suspects: readonly SuspectCopy[],
  chosen: readonly Entry[],
  snapshots: readonly Snapshot[],
  from: string,
): RestoreResult["skipped"] {
  const command = (copy: Entry): string => restoreCommand(copy, from, currentSnapshotId(copy, snapshots));
  return suspects
    .filter(({ suspect, good }) => chosen.some((one) => [keyOf(good), keyOf(suspect)].includes(keyOf(one))))
    .map(({ suspect, good, change, isReplaced }) => {
      const loss = change.removedWhile === undefined ? `${lossText(change)} were` : "files may have been";
      const cause = `${loss} rewritten or deleted before the copy (${copyText(suspect)}) was made, perhaps by ransomware`;
      const reason = isReplaced
        ? `${cause}. The restore has therefore chosen the held copy (${copyText(good)}). To get the later files too, run ${command(suspect)}`
        : `${cause}. To restore the held copy (${copyText(good)}), run ${command(good)}; add --path for a part of it`;
      return { source: suspect.source, reason };
    });
}
