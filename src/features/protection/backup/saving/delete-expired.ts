import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { History } from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import { asFullTarget } from "../restic/restic-errors.ts";
import { catalogsOf, type Snapshot } from "../restic/tags.ts";
import { expiredSnapshots, type Retention } from "./retention.ts";

interface Deletion {
  /** Whether the target lacks the space that repacking needs. */
  readonly isFull: boolean;
  readonly signal: AbortSignal;
}

/** Deletes the backups that the plan no longer keeps. Returns why that was postponed, or null. */
export function deleteExpired(
  repository: Repository,
  history: History,
  options: Retention & Deletion,
): Promise<string | null> {
  return deleteSnapshots(repository, expiredSnapshots(history, options), options);
}

export async function deleteSnapshots(
  repository: Repository,
  expired: readonly Snapshot[],
  { isFull, signal }: Deletion,
): Promise<string | null> {
  if (expired.length === 0 && !isFull) return null;
  // The data of a catalog that restic could not list would look unused.
  if (repository.hasUnreadableSnapshots) return "restic cannot read one of the snapshots";
  const catalogs = catalogsOf(expired);
  const data = expired.filter((one) => !catalogs.includes(one));
  const forget = (doomed: readonly Snapshot[], ...flags: string[]): Promise<unknown> =>
    repository.run(
      { argv: repository.restic("forget", ...flags, ...doomed.map(({ id }) => id)) },
      { signal },
    );
  try {
    // Catalogs go first, so that an interruption never leaves a backup without its data.
    if (catalogs.length > 0) await forget(catalogs);
    if (data.length > 0) await forget(data, ...(isFull ? [] : ["--prune"]));
    // Even if nothing has expired, an earlier prune may have failed for lack of space.
    if (isFull) await repository.run({ argv: repository.restic("prune", "--max-repack-size=0") }, { signal });
    return null;
  } catch (error) {
    if (!isMicrocephError(error, "BACKUP_TARGET_LOCKED")) throw asFullTarget(error, repository.url);
    return messageOf(error);
  }
}
