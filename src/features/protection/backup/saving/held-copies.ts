import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { backupHold, backupHolds } from "#features/storage/share-volumes/change-holds.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare } from "#features/storage/share-volumes/stored-shares.ts";
import {
  type ChecksShares,
  checkForMassChange,
} from "#features/storage/snapshots/mass-changes/change-check.ts";
import { checkUnchangedShares } from "#features/storage/snapshots/mass-changes/unchanged-shares.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import type { SourceFailure } from "../contract.ts";
import { type History, isListedIn, readHistory, storedCopies } from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import { backupsOf, newestCatalogs, type Snapshot } from "../restic/tags.ts";
import { heldCopies } from "./retention.ts";

type Holds = ReturnType<typeof backupHolds>;

/** Groups the holds by the ID of the newest backup that restores the held copy. */
export function holdsByBackup(
  { host, snapshots, copies }: History,
  holds: Holds,
): Map<string | undefined, Holds> {
  const own = snapshots.filter((one) => one.host === host);
  const stored = storedCopies(copies, own);
  return Map.groupBy(holds, (hold) => {
    const [copy] = heldCopies(stored, hold);
    return copy && backupsOf(own).find((one) => isListedIn(copy, one))?.id;
  });
}

/** `holdsByBackup` for every cluster in a repository. The holds of another cluster are in its newest catalog. */
export async function heldBackups(
  repository: Pick<Repository, "read">,
  snapshots: readonly Snapshot[],
  ownHost: string,
  ownHolds: Holds,
): Promise<Map<string | undefined, Holds>> {
  const held: [string | undefined, Holds][] = [];
  for (const { host } of newestCatalogs(snapshots)) {
    if (host === ownHost && ownHolds.length === 0) continue;
    const history = await readHistory(repository, snapshots, host);
    held.push(
      ...holdsByBackup(
        history,
        host === ownHost ? ownHolds : (history.newest?.catalog.holds ?? []).map(backupHold),
      ),
    );
  }
  return new Map(held);
}

/**
 * A share's new copy can displace an older copy only after the share was checked for a mass change.
 * @returns the shares that could not be checked
 */
export async function checkCopiedShares(
  cluster: ChecksShares,
  shares: readonly Share[],
  onStep: (step: string) => void,
  signal: AbortSignal,
): Promise<SourceFailure[]> {
  if (shares.length === 0) return [];
  const ids = shares.map(idOfShare);
  onStep("checking the shares for mass changes");
  // Any error: each share then gets its own check, which reports the failure.
  const unchanged = await checkUnchangedShares(cluster, ids, signal).catch(() => new Set<string>());
  const failures: SourceFailure[] = [];
  for (const share of shares.filter((one) => !unchanged.has(idOfShare(one)))) {
    onStep(`checking share:${share.name} for a mass change`);
    await checkForMassChange(cluster, idOfShare(share), signal).catch((error: unknown) => {
      signal.throwIfAborted();
      failures.push({ source: `share:${share.name}`, error: messageOf(error) });
    });
  }
  return failures;
}

/** Throws the error. If the target is full, the message also names the holds. */
export function rethrowNamingHolds({ document }: ReadsDocument, error: unknown): never {
  const held = [...new Set(backupHolds(document.view().services).map(({ source }) => source))].join(", ");
  if (held === "" || !isMicrocephError(error, "BACKUP_TARGET_FULL")) throw error;
  const note = `Held backups of ${held} do not expire, because they may have the only good versions of changed files`;
  throw new MicrocephError(error.code, `${error.message}. ${note}`, {
    cause: error,
    data: error.data,
    ...error.ownAdvice,
  });
}
