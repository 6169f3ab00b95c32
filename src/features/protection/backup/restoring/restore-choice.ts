import { type Catalog, chooseBackup, type Entry, matches, readCatalog } from "../catalog.ts";
import type { RestoreSelection } from "../contract.ts";
import {
  catalogUnlessDamaged,
  lastCopies,
  originOf,
  readHistory,
  sourceIdOf,
  storedCopies,
} from "../history.ts";
import type { Repository } from "../restic/repository.ts";
import { catalogsOf, newestCatalogs, type Snapshot, tags } from "../restic/tags.ts";
import { namesIn } from "./restore-selection.ts";

export interface OpenBackup {
  readonly id: string;
  /** Whether this cluster has made the backup. */
  readonly isOwn: boolean;
  readonly catalog: Catalog;
}

export interface ChosenCopy {
  readonly entry: Entry;
  readonly backup: OpenBackup;
}

/** Leaves out the copies that have expired or were forgotten since. A missing copy of a present source is a failure. */
function withoutDeleted(catalog: Catalog, snapshots: readonly Snapshot[]): Catalog {
  const stored = new Set(storedCopies(catalog.entries, snapshots));
  const entries = catalog.entries.filter((one) => stored.has(one) || !one.removed);
  const deleted = entries
    .filter((one) => !stored.has(one))
    .map(({ source }) => ({ source, error: "its copy has been deleted from the repository" }));
  const earlier = storedCopies(catalog.earlier ?? [], snapshots);
  return { ...catalog, entries, earlier, failures: [...deleted, ...catalog.failures] };
}

/** Opens a backup. The ID of one copy's snapshot stands for a backup with only that copy. Throws NOT_FOUND, USAGE. */
export async function openBackup(
  repository: Pick<Repository, "read">,
  snapshots: readonly Snapshot[],
  wanted: Parameters<typeof chooseBackup>[1],
): Promise<OpenBackup> {
  const named = snapshots.find(({ id }) => id === wanted.id);
  if (named !== undefined && !named.tags.includes(tags.catalog)) {
    const { newest, copies } = await readHistory(repository, snapshots, named.host);
    const [copy] = storedCopies(copies, [named]);
    if (newest !== null && copy !== undefined) {
      const origin = originOf(copy, storedCopies(copies, snapshots));
      const entries = [{ ...copy, removed: false }];
      const single = {
        ...newest.catalog,
        at: copy.at,
        entries,
        earlier: origin ? [origin] : [],
        failures: [],
      };
      return { id: named.id, isOwn: named.host === wanted.ownHost, catalog: single };
    }
  }
  const { id, host } = chooseBackup(snapshots, wanted);
  return {
    id,
    isOwn: host === wanted.ownHost,
    catalog: withoutDeleted(await readCatalog(repository, id), snapshots),
  };
}

/**
 * The backup that a restore reads, followed by the newest backups of other clusters. A cluster whose rebuild is
 * unfinished already backs up to the lost cluster's repository, so its own backup is the default only for sources that
 * it has. Throws NOT_FOUND, USAGE.
 */
export async function backupsToRestore(
  repository: Pick<Repository, "read">,
  snapshots: readonly Snapshot[],
  { id, sources }: Pick<RestoreSelection, "id" | "sources">,
  ownHost: string,
): Promise<[OpenBackup, ...OpenBackup[]]> {
  const chosen = await openBackup(repository, snapshots, { id, ownHost, isEverything: sources.length === 0 });
  const host = catalogsOf(snapshots).find((one) => one.id === chosen.id)?.host;
  if (host === undefined) return [chosen];
  const names = new Set(namesIn(chosen.catalog));
  const lacksSelected = ({ entries, ...users }: Catalog): boolean =>
    namesIn({ ...users, entries: entries.filter(({ removed }) => !removed) }).some(
      (name) => sources.some((pattern) => matches(name, pattern)) && (name === "cluster" || !names.has(name)),
    );
  const others: OpenBackup[] = [];
  for (const other of newestCatalogs(snapshots).filter((one) => ![host, ownHost].includes(one.host))) {
    const catalog = await catalogUnlessDamaged(repository, other.id);
    // Without an ID, this throws the error that lists the choices.
    if (catalog === null || lacksSelected(catalog))
      chooseBackup(snapshots, { id, ownHost, isEverything: true });
    if (catalog !== null)
      others.push({ id: other.id, isOwn: false, catalog: withoutDeleted(catalog, snapshots) });
  }
  return [chosen, ...others];
}

/** The last copy of each source in these backups, including the sources whose names were used again. */
export function lastCopiesIn(backups: readonly OpenBackup[]): ChosenCopy[] {
  return backups.flatMap((backup) =>
    lastCopies([...backup.catalog.entries, ...(backup.catalog.earlier ?? [])]).map((entry) => ({
      entry,
      backup,
    })),
  );
}

/** The copy that completes a source which a partial restore has created. Another cluster's namesake does not count. */
export function completingCopy(partial: Entry, backups: readonly OpenBackup[]): ChosenCopy | undefined {
  if (partial.partOf === undefined) return undefined;
  const candidates = backups.flatMap((backup) => {
    const entry = originOf(partial, [...backup.catalog.entries, ...(backup.catalog.earlier ?? [])]);
    if (entry === undefined) return [];
    // The share may have been renamed since the partial restore.
    return { entry: entry.source === partial.source ? entry : { ...entry, source: partial.source }, backup };
  });
  return (
    candidates.find(({ entry }) => sourceIdOf(entry) === partial.partOf) ??
    candidates.find(({ backup }) => backup === backups[0])
  );
}
