import { isMicrocephError } from "#errors/microceph-error.ts";
import { type Catalog, type Entry, matches, readCatalog } from "./catalog.ts";
import type { Repository } from "./restic/repository.ts";
import { concernsTarget } from "./restic/restic-errors.ts";
import { catalogsOf, numberOf, type Snapshot } from "./restic/tags.ts";

/** The finished copies that one cluster has in one repository. */
export interface History {
  readonly host: string;
  /** All snapshots of the repository. */
  readonly snapshots: readonly Snapshot[];
  /** The newest catalog that can be read. */
  readonly newest: { readonly snapshot: Snapshot; readonly catalog: Catalog } | null;
  /** Newest first. The data of a copy may have been deleted. */
  readonly copies: readonly Entry[];
  /** The IDs of the catalogs whose copies are included. */
  readonly merged: readonly string[];
}

/** The tag or ID by which a copy's snapshot is found. */
export function keyOf({ identity, snapshot }: Pick<Entry, "identity" | "snapshot">): string {
  return identity ?? snapshot;
}

/** Earlier versions knew a source only by its name. */
export function sourceIdOf({ sourceId, source }: Pick<Entry, "sourceId" | "source">): string {
  return sourceId ?? source;
}

/** The copies whose data is among the snapshots. */
export function storedCopies<Copy extends Pick<Entry, "identity" | "snapshot">>(
  copies: readonly Copy[],
  snapshots: readonly Snapshot[],
): Copy[] {
  const keys = new Set(snapshots.flatMap(({ id, tags }) => [id, ...tags]));
  return copies.filter((copy) => keys.has(keyOf(copy)));
}

/** The newest copy of each source. */
export function lastCopies(newestFirst: readonly Entry[]): Entry[] {
  return [...Map.groupBy(newestFirst, sourceIdOf).values()].flatMap((group) => group.slice(0, 1));
}

/** For a source that a partial restore has created, the copy that has the rest. */
export function originOf(copy: Entry, newestFirst: readonly Entry[]): Entry | undefined {
  if (copy.partOf === undefined) return undefined;
  const position = ({ listed }: Entry): number => listed?.first ?? Number.POSITIVE_INFINITY;
  // Another cluster numbers its catalogs differently.
  const isOwn = newestFirst.includes(copy);
  const older = newestFirst.filter((one) => !isOwn || position(one) <= position(copy));
  const isRenamed = (one: Entry): boolean =>
    copy.definition.kind === "share" && sourceIdOf(one) === copy.partOf;
  const whole = older.filter(
    (one) => (one.source === copy.source || isRenamed(one)) && one.partOf === undefined,
  );
  return whole.find((one) => sourceIdOf(one) === copy.partOf) ?? whole[0];
}

/** Whether a restore from this catalog uses the copy. */
export function isListedIn({ listed }: Entry, catalog: Snapshot): boolean {
  const number = numberOf(catalog);
  return listed !== undefined && listed.first <= number && number <= listed.last;
}

/** Adds the copies of a catalog that is older than every catalog in the history. */
export function withCatalog(history: History, snapshot: Snapshot, catalog: Catalog): History {
  const { entries, earlier = [], merged = [] } = catalog;
  const number = numberOf(snapshot);
  const all = [...entries, ...earlier];
  const used = new Set([...entries, ...entries.map((one) => originOf(one, all))]);
  const copies = new Map(history.copies.map((one) => [keyOf(one), one]));
  for (const copy of all) {
    const newer = copies.get(keyOf(copy));
    const ranges = [copy.listed, newer?.listed].filter((one) => one !== undefined);
    if (used.has(copy) || ranges.length === 0) ranges.push({ first: number, last: number });
    const listed = {
      first: Math.min(...ranges.map(({ first }) => first)),
      last: Math.max(...ranges.map(({ last }) => last)),
    };
    copies.set(keyOf(copy), { ...copy, ...newer, listed });
  }
  return {
    ...history,
    newest: history.newest ?? { snapshot, catalog },
    copies: [...copies.values()].sort((a, b) => (b.listed?.first ?? 0) - (a.listed?.first ?? 0)),
    merged: [...new Set([...history.merged, snapshot.id, ...merged])],
  };
}

/**
 * Reads the newest catalog, and each catalog that it does not include, such as the catalogs of earlier versions. A
 * damaged catalog must not prevent further backups, so it is left for the next time.
 */
export async function readHistory(
  repository: Pick<Repository, "read">,
  snapshots: readonly Snapshot[],
  host: string,
): Promise<History> {
  let history: History = { host, snapshots, newest: null, copies: [], merged: [] };
  for (const snapshot of catalogsOf(snapshots, host)) {
    if (history.merged.includes(snapshot.id)) continue;
    const catalog = await catalogUnlessDamaged(repository, snapshot.id);
    if (catalog !== null) history = withCatalog(history, snapshot, catalog);
  }
  return history;
}

export async function catalogUnlessDamaged(
  repository: Pick<Repository, "read">,
  id: string,
): Promise<Catalog | null> {
  try {
    return await readCatalog(repository, id);
  } catch (error) {
    if (!isMicrocephError(error) || error.code === "CANCELLED" || concernsTarget(error)) throw error;
    return null;
  }
}

/** A source that the cluster has now. It has no `sourceId` if Ceph has not answered. */
export interface PresentSource extends Pick<Entry, "source" | "sourceId" | "partOf"> {
  /** The ID of the source whose history this source continues, because it is a whole restore of that source. */
  readonly continues?: string;
  readonly createdAt?: string;
}

/**
 * Assigns the copies to the present sources, and marks the copies of all other sources as removed.
 * @param unlisted the patterns of the sources that could not be listed
 */
export function assignCopies(
  copies: readonly Entry[],
  sources: readonly PresentSource[],
  unlisted: readonly Pick<Entry, "source">[],
): Entry[] {
  const known = sources.filter(({ sourceId }) => sourceId !== undefined);
  const unknown = [...unlisted, ...sources.filter(({ sourceId }) => sourceId === undefined)];
  const byName = new Map(known.map((one) => [one.source, one]));
  const last = new Map(lastCopies(copies).map((one) => [sourceIdOf(one), one]));
  // A source that has lived on under another name has data that the restored source never had.
  const successors = known.filter(({ source, continues = "" }) => last.get(continues)?.source === source);
  const byId = new Map([
    ...successors.map((one) => [one.continues, one] as const),
    ...known.map((one) => [sourceIdOf(one), one] as const),
  ]);
  const namesakeOf = ({ source, sourceId, at }: Entry): PresentSource | undefined => {
    const present = byName.get(source);
    const isOther = present?.createdAt === undefined ? last.get(source)?.removed : at < present.createdAt;
    return sourceId !== undefined || isOther ? undefined : present;
  };
  return copies.map((recorded) => {
    const origin = byId.get(recorded.partOf);
    const copy = origin === undefined ? recorded : { ...recorded, partOf: sourceIdOf(origin) };
    const present = byId.get(sourceIdOf(copy)) ?? namesakeOf(copy);
    if (present !== undefined) {
      const { partOf } = present;
      // A catalog has one entry for each name, so a renamed share's last copy must not compete for its former name.
      const isDisplaced =
        copy.definition.kind === "share" &&
        last.get(sourceIdOf(copy)) === recorded &&
        byName.has(copy.source);
      const source = isDisplaced ? present.source : copy.source;
      return { ...copy, source, sourceId: sourceIdOf(present), removed: false, ...(partOf && { partOf }) };
    }
    if (unknown.some(({ source }) => matches(copy.source, source))) return copy;
    return { ...copy, sourceId: sourceIdOf(copy), removed: true };
  });
}
