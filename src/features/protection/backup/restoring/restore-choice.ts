import { type Catalog, chooseBackup, matches, readCatalog } from "../catalog.ts";
import type { RestoreSelection } from "../contract.ts";
import type { Repository } from "../restic/repository.ts";
import { concernsTarget } from "../restic/restic-errors.ts";
import { catalogsOf, type Snapshot } from "../saving/retention.ts";

/** The size of each current source. Users have no size. */
function sizesIn({ entries, users, s3Users }: Catalog, withRemoved: boolean): Map<string, number> {
  return new Map<string, number>([
    ...entries
      .filter(({ removed }) => withRemoved || !removed)
      .map((one) => [one.source, one.bytes] as const),
    ...users.map(({ account }) => [`user:${account.name}`, 0] as const),
    ...s3Users.map(({ name }) => [`s3-user:${name}`, 0] as const),
  ]);
}

/** Whether this cluster seems to lack a selected source. A file system exists before its files have been restored. */
function lacksSelected(own: Catalog, other: Catalog, patterns: readonly string[]): boolean {
  const ownSizes = sizesIn(own, true);
  return [...sizesIn(other, false)].some(
    ([source, bytes]) =>
      patterns.some((pattern) => matches(source, pattern)) &&
      (source === "cluster" || (ownSizes.get(source) ?? -1) < bytes / 2),
  );
}

/**
 * The backup that a restore reads. A cluster whose rebuild is unfinished already backs up to the lost cluster's
 * repository, so its own backup is the default only for sources that it has recovered. Throws NOT_FOUND, USAGE.
 */
export async function backupToRestore(
  repository: Pick<Repository, "read">,
  snapshots: readonly Snapshot[],
  { id, sources }: Pick<RestoreSelection, "id" | "sources">,
  ownHost: string,
): Promise<{ readonly id: string; readonly host: string; readonly catalog: Catalog }> {
  const chosen = chooseBackup(snapshots, { id, ownHost, isEverything: sources.length === 0 });
  const catalog = await readCatalog(repository, chosen.id);
  const others = id === undefined ? catalogsOf(snapshots).filter(({ host }) => host !== chosen.host) : [];
  for (const [newest] of Map.groupBy(others, ({ host }) => host).values()) {
    const other = await readCatalog(repository, newest?.id ?? "").catch((error: unknown) => {
      if (concernsTarget(error)) throw error;
      return null;
    });
    // For a restore of everything, `chooseBackup` throws the error that lists the choices.
    if (other === null || lacksSelected(catalog, other, sources))
      chooseBackup(snapshots, { id, ownHost, isEverything: true });
  }
  return { id: chosen.id, host: chosen.host, catalog };
}
