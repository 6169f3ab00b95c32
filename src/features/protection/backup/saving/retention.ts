import { dayMs, isInFuture, newestOfPeriods } from "../../../storage/snapshots/scheduling/periods.ts";

export const keepRule = {
  pattern: /^[1-9]\d{0,3}(?:h|d|w|mo|y)(?:,[1-9]\d{0,3}(?:h|d|w|mo|y))*$/,
  text: "must list how many hourly (h), daily (d), weekly (w), monthly (mo) and yearly (y) backups to keep, such as 7d,4w,12mo",
} as const;

/** One of restic's snapshots. */
export interface Snapshot {
  /** The first eight digits, which is how restic shows an ID. */
  readonly id: string;
  /** Milliseconds since 1970. */
  readonly time: number;
  readonly host: string;
  readonly tags: readonly string[];
}

/** The tags of our snapshots. A catalog keeps the data of its own run alive, and the older data that it `uses`. */
export const tags = {
  catalog: "catalog",
  incomplete: "incomplete",
  /** A catalog from the middle of a backup. The next catalog replaces it. */
  interim: "interim",
  /** The position of a catalog among those of its cluster. */
  number: (position: number): string => `number:${position}`,
  /** When the backup began. The time of the catalog's snapshot is when the backup ended. */
  began: (time: string): string => `began:${time}`,
  /** The retention rule of the plan that made the backup. */
  keep: (rule: string): string => `keep:${rule.replaceAll(",", "+")}`,
  /** The plan that made the backup has the layout `parts`. */
  parts: "layout:parts",
  run: (id: string): string => `run:${id}`,
  /** Identifies a source's snapshot even after `restic copy` or `restic repair` has given it another ID. */
  identity: (random: string): string => `identity:${random}`,
  /** Takes a snapshot's identity tag, a catalog's number tag, or the ID of a snapshot that has no such tag. */
  uses: (snapshot: string): string => `uses:${snapshot}`,
  /** Marks the snapshot with the checksums of the snapshot that has this identity tag. */
  checksums: (identity: string): string => `checksums:${identity}`,
  /** restic separates tags with commas. */
  source: (source: string): string => source.replaceAll(",", "%2C"),
} as const;

const units = ["h", "d", "w", "mo", "y"] as const;

const unitOf = (part: string): string => part.replace(/^\d+/, "");

export function numberOf(snapshot: Snapshot): number {
  return Number(/(?:^|,)number:(\d+)/.exec(snapshot.tags.join())?.[1] ?? 0);
}

/** The time by which users know a backup, from its catalog's snapshot. */
export function beganAt(catalog: Snapshot): string {
  const tagged = Date.parse(/(?:^|,)began:([^,]+)/.exec(catalog.tags.join())?.[1] ?? "");
  return new Date(Number.isNaN(tagged) ? catalog.time : tagged).toISOString();
}

/**
 * Extends a retention rule by the rule with which a cluster made its newest backup in a repository. A repository that is
 * new to the cluster may be a copy, whose older backups the shorter rule would delete.
 */
export function extendedRule(keep: string, snapshots: readonly Snapshot[], host: string): string {
  const newest = catalogsOf(snapshots).find((one) => one.host === host);
  const tag = newest?.tags.find((one) => one.startsWith(tags.keep(""))) ?? "";
  const earlier = tag.slice(tags.keep("").length).replaceAll("+", ",");
  return keepRule.pattern.test(earlier) ? longerRule(keep, earlier) : keep;
}

/** The shortest retention rule that keeps every backup that one of the two rules keeps. */
export function longerRule(a: string, b: string): string {
  const parts = `${a},${b}`.split(",");
  return units
    .flatMap((unit) => {
      const counts = parts.filter((part) => unitOf(part) === unit).map((part) => Number.parseInt(part, 10));
      return counts.length === 0 ? [] : `${Math.max(...counts)}${unit}`;
    })
    .join();
}

/** The catalogs among the snapshots, by cluster and newest first. Their numbers decide, because a clock can be wrong. */
export function catalogsOf(snapshots: readonly Snapshot[]): Snapshot[] {
  const byTime = snapshots.filter((one) => one.tags.includes(tags.catalog)).sort((a, b) => b.time - a.time);
  return [...Map.groupBy(byTime, ({ host }) => host).values()].flatMap((group) =>
    group.sort((a, b) => numberOf(b) - numberOf(a)),
  );
}

function isUsedBy(usersTags: ReadonlySet<string>, one: Snapshot): boolean {
  return [one.id, ...one.tags].some((name) => usersTags.has(tags.uses(name.replace(tags.checksums(""), ""))));
}

/** The catalogs in the order of `catalogsOf`, without the interim catalogs that have been replaced and are not used. */
export function backupsOf(snapshots: readonly Snapshot[]): Snapshot[] {
  return [...Map.groupBy(catalogsOf(snapshots), ({ host }) => host).values()].flatMap((group) => {
    const allTags = new Set(group.flatMap((one) => one.tags));
    return group.filter((one, index) => index === 0 || !isInterim(one) || isUsedBy(allTags, one));
  });
}

export function isInterim(catalog: Snapshot): boolean {
  return catalog.tags.includes(tags.interim);
}

export interface Retention {
  readonly host: string;
  readonly keep: string;
  readonly now: number;
}

/**
 * The snapshots that may be deleted, catalogs first. Snapshots of other clusters and of other programs are never among
 * them. Neither is the last good copy of any source or unreadable file, because the newest catalog uses it.
 */
export function expiredSnapshots(all: readonly Snapshot[], { host, keep, now }: Retention): Snapshot[] {
  const runOf = (one: Snapshot): string | undefined => one.tags.find((tag) => tag.startsWith(tags.run("")));
  const own = all.filter((one) => one.host === host && runOf(one) !== undefined);
  const catalogs = catalogsOf(own);
  const [newest] = catalogs;
  if (newest === undefined) return [];
  // A backup from a clock that was ahead is kept as a recent one, and must not displace another backup.
  const finished = catalogs.filter((one) => !isInterim(one));
  const counted = finished.filter(({ time }) => !isInFuture(time, now));
  // Complete backups are also counted separately, so that weeks of failures do not displace them.
  const complete = counted.filter((one) => !one.tags.includes(tags.incomplete));
  const kept = new Set([
    newest,
    ...finished.filter(({ time }) => time > now - dayMs),
    ...keptByRule(counted, keep),
    ...keptByRule(complete, keep),
  ]);
  // A catalog that is kept only for another one keeps no third catalog, or the chain would never expire.
  const usersTags = new Set([...kept].flatMap((one) => one.tags));
  for (const one of catalogs) if (isUsedBy(usersTags, one)) kept.add(one);
  const keptTags = new Set([...kept].flatMap((one) => one.tags));
  const isUsed = (one: Snapshot): boolean =>
    one.time >= newest.time || keptTags.has(runOf(one) ?? "") || isUsedBy(keptTags, one);
  return [
    ...catalogs.filter((one) => !kept.has(one)),
    ...own.filter((one) => !one.tags.includes(tags.catalog) && !isUsed(one)),
  ];
}

/** For each part of a rule such as `7d,4w`, the newest backup of each of the last so many periods that have one. */
function keptByRule(newestFirst: readonly Snapshot[], keep: string): Snapshot[] {
  return keep.split(",").flatMap((part) => {
    const unit = units.find((one) => one === unitOf(part));
    if (unit === undefined) return newestFirst;
    return newestOfPeriods(newestFirst, unit).slice(0, Number.parseInt(part, 10));
  });
}
