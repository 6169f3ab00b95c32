/** One of restic's snapshots. */
export interface Snapshot {
  /** The first eight digits, which is how restic shows an ID. */
  readonly id: string;
  /** Milliseconds since 1970. */
  readonly time: number;
  readonly host: string;
  readonly tags: readonly string[];
}

/** A snapshot as restic lists it. */
export interface ListedSnapshot extends Snapshot {
  readonly fullId: string;
  /** Snapshots with the same tree have the same files. */
  readonly tree: string;
}

/** The tags of our snapshots. */
export const tags = {
  catalog: "catalog",
  incomplete: "incomplete",
  /** Earlier versions gave this tag to a catalog from the middle of a backup. */
  interim: "interim",
  /** The position of a catalog among its cluster's catalogs. */
  number: (position: number): string => `number:${position}`,
  /** When the backup began. The time of the catalog's snapshot is when the backup ended. */
  began: (time: string): string => `began:${time}`,
  /** The retention rule of the plan that made the backup. */
  keep: (rule: string): string => `keep:${rule.replaceAll(",", "+")}`,
  /** The plan that made the backup has the layout `parts`. */
  parts: "layout:parts",
  /** The run that wrote a catalog. Before format 5, the copies of that run had this tag too. */
  run: (id: string): string => `run:${id}`,
  /** Identifies a source's snapshot even after `restic copy` or `restic repair` has given it another ID. */
  identity: (random: string): string => `identity:${random}`,
  /** Takes a catalog's number tag, or the ID of a catalog that has no such tag. */
  uses: (snapshot: string): string => `uses:${snapshot}`,
  /** Marks the snapshot with the checksums of the snapshot that has this identity tag. */
  checksums: (identity: string): string => `checksums:${identity}`,
  /** restic separates tags with commas. */
  source: (source: string): string => source.replaceAll(",", "%2C"),
} as const;

export function numberOf(snapshot: Snapshot): number {
  return Number(snapshot.tags.find((tag) => /^number:\d+$/.test(tag))?.split(":")[1] ?? 0);
}

/** The time by which users know a backup, from its catalog's snapshot. */
export function beganAt(catalog: Snapshot): string {
  const tagged = Date.parse(/(?:^|,)began:([^,]+)/.exec(catalog.tags.join())?.[1] ?? "");
  return new Date(Number.isNaN(tagged) ? catalog.time : tagged).toISOString();
}

export function runOf(snapshot: Snapshot): string | undefined {
  return snapshot.tags.find((tag) => tag.startsWith(tags.run("")));
}

/** Whether the keys include the snapshot's ID, one of its tags, or the identity tag of the data that it has checksums of. */
export function isAmong(keys: ReadonlySet<string>, snapshot: Snapshot): boolean {
  return [snapshot.id, ...snapshot.tags].some((key) => keys.has(key.replace(tags.checksums(""), "")));
}

/** The catalogs of one cluster or of all, by cluster and newest first. Their numbers decide, because a clock can be wrong. */
export function catalogsOf(snapshots: readonly Snapshot[], host?: string): Snapshot[] {
  const byTime = snapshots
    .filter((one) => one.tags.includes(tags.catalog) && one.host === (host ?? one.host))
    .sort((a, b) => b.time - a.time);
  return [...Map.groupBy(byTime, (one) => one.host).values()].flatMap((group) =>
    group.sort((a, b) => numberOf(b) - numberOf(a)),
  );
}

/** The newest catalog of each cluster. */
export function newestCatalogs(snapshots: readonly Snapshot[]): Snapshot[] {
  return catalogsOf(snapshots).filter((one, index, all) => one.host !== all[index - 1]?.host);
}

/** The catalogs that have the last copy of a file which one of the `users` lacks. */
export function catalogsUsedBy(users: readonly Snapshot[], catalogs: readonly Snapshot[]): Snapshot[] {
  const used = users.flatMap((one) => one.tags).filter((tag) => tag.startsWith(tags.uses("")));
  const keys = new Set(used.map((tag) => tag.slice(tags.uses("").length)));
  return catalogs.filter((one) => isAmong(keys, one));
}

/** The last catalog of each run, and the catalogs that are used, in the order of `catalogsOf`. */
export function backupsOf(snapshots: readonly Snapshot[]): Snapshot[] {
  return [...Map.groupBy(catalogsOf(snapshots), ({ host }) => host).values()].flatMap((group) => {
    const used = catalogsUsedBy(group, group);
    const runs = Map.groupBy(group, runOf);
    return group.filter((one) => runs.get(runOf(one))?.[0] === one || used.includes(one));
  });
}
