import { idOfShare, shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { dayMs } from "#features/storage/snapshots/scheduling/periods.ts";
import type { Entry } from "../catalog.ts";
import {
  type History,
  isListedIn,
  keyOf,
  lastCopies,
  originOf,
  sourceIdOf,
  storedCopies,
} from "../history.ts";
import {
  backupsOf,
  catalogsOf,
  catalogsUsedBy,
  isAmong,
  runOf,
  type Snapshot,
  tags,
} from "../restic/tags.ts";
import { keptByRule } from "./keep-rule.ts";

/** Of the deleted sources with one name, this many of the newest keep their last copy, and so does the largest. */
const keptNamesakes = 3;
/** A catalog that cannot be read may be the only record of a copy, and the fault may pass or be repaired. */
const unreadCatalogMs = 30 * dayMs;

export interface Retention {
  readonly keep: string;
  readonly now: number;
  /** Each keeps the backup with the source's newest copy that was read at or before a time in RFC 3339. */
  readonly holds?: readonly CopyHold[];
}

interface CopyHold {
  readonly source: string;
  /** Absent if it follows from the share's name. */
  readonly shareId?: string;
  readonly before: string;
}

const isWhole = (copy: Entry): boolean => copy.unreadable === undefined;

/** The snapshots that may be deleted, catalogs first. Snapshots of other clusters and programs are never among them. */
export function expiredSnapshots(history: History, retention: Retention): Snapshot[] {
  const own = history.snapshots.filter(
    (one) => one.host === history.host && one.tags.some((tag) => /^(?:run|identity|checksums):/.test(tag)),
  );
  const catalogs = catalogsOf(own);
  const [newest] = catalogs;
  if (newest === undefined) return [];
  const copies = storedCopies(history.copies, own);
  const promised = promisedCopies(copies, retention);
  const isUnread = ({ id }: Snapshot): boolean => !history.merged.includes(id);
  const kept = [
    ...keptBackups(catalogs, promised, retention),
    ...catalogs.filter((one) => isUnread(one) && one.time > retention.now - unreadCatalogMs),
  ];
  const needed = [...promised, ...finalCopies(copies)].flatMap((one) => [one, originOf(one, copies) ?? one]);
  const listed = copies.filter((copy) => kept.some((one) => isListedIn(copy, one)));
  const stages = history.newest?.catalog.stages ?? [];
  const keys = new Set([
    ...[...needed, ...listed, ...stages].map(keyOf),
    ...kept.flatMap((one) => runOf(one) ?? []),
  ]);
  const checksums = new Set(
    [...needed, ...listed].flatMap(({ listing }) => (listing ? tags.checksums(listing.identity) : [])),
  );
  // Nobody knows what a catalog needs while it cannot be read.
  const unread = kept.filter(isUnread);
  const isNeeded = (one: Snapshot): boolean =>
    isAmong(keys, one) ||
    one.tags.some((tag) => checksums.has(tag)) ||
    one.time >= newest.time ||
    unread.some(({ time }) => one.time <= time);
  return [
    ...catalogs.filter((one) => !kept.includes(one)),
    ...own.filter((one) => !one.tags.includes(tags.catalog) && !isNeeded(one)),
  ];
}

/** The rule counts the whole copies of each present source separately, so failures never shorten a source's history. */
function promisedCopies(copies: readonly Entry[], retention: Retention): Entry[] {
  const counted = [...Map.groupBy(copies, sourceIdOf).values()]
    .filter(([last]) => last?.removed === false)
    .map((group) => group.filter(isWhole).map((copy) => ({ copy, time: Date.parse(copy.at) })))
    .flatMap((group) => keptByRule(group, retention).map(({ copy }) => copy));
  const held = (retention.holds ?? []).flatMap((hold) => heldCopies(copies, hold));
  return [...counted, ...held];
}

/** The last copy from before a change, followed by the last whole copy. */
export function heldCopies(
  newestFirst: readonly Entry[],
  { source, shareId: id, before }: CopyHold,
): Entry[] {
  // A share keeps its ID when it is renamed, removed and created again, or restored.
  const held = id ?? shareId(source.slice("share:".length));
  const named = newestFirst.filter(({ source: own, definition }) =>
    definition.kind === "share" ? idOfShare(definition.settings) === held : own === source,
  );
  const older = named.filter(({ at }) => Date.parse(at) <= Date.parse(before));
  // A slow change can have begun before the first copy, which then has the most intact files.
  return [older[0] ?? named.at(-1), older.find(isWhole)].filter((one) => one !== undefined);
}

/** A backup is kept or deleted as a whole, because its ID stands for all its copies. */
function keptBackups(
  catalogs: readonly Snapshot[],
  promised: readonly Entry[],
  retention: Retention,
): Snapshot[] {
  const backups = backupsOf(catalogs);
  const without = (tag: string): Snapshot[] => backups.filter((one) => !one.tags.includes(tag));
  const kept = [
    ...backups.filter(({ time }, index) => index === 0 || time > retention.now - dayMs),
    ...keptByRule(without(tags.interim), retention),
    ...keptByRule(without(tags.incomplete), retention),
  ];
  for (const copy of promised) {
    const lists = (one: Snapshot): boolean => isListedIn(copy, one);
    if (!kept.some(lists)) kept.push(...backups.filter(lists).slice(0, 1));
  }
  // A catalog that is kept only for another one keeps no third catalog, or the chain would never expire.
  return [...new Set([...kept, ...catalogsUsedBy(kept, catalogs)])];
}

/** The last copy and the last whole copy of each source, which outlive their backups. */
function finalCopies(copies: readonly Entry[]): Entry[] {
  const last = lastCopies(copies);
  const deleted = Map.groupBy(
    last.filter(({ removed }) => removed),
    ({ source }) => source,
  );
  const displaced = [...deleted.values()].flatMap((namesakes) => {
    const largest = namesakes.reduce((newer, older) => (older.bytes >= newer.bytes ? older : newer));
    return namesakes.slice(keptNamesakes).filter((one) => one !== largest);
  });
  const ids = new Set(displaced.map(sourceIdOf));
  return [...last, ...lastCopies(copies.filter(isWhole))].filter((one) => !ids.has(sourceIdOf(one)));
}
