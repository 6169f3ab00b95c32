import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import {
  type ChangeLine,
  type Coverage,
  findChanges,
  type Gap,
  keptSeconds,
  requestDelivery,
} from "#features/storage/share-volumes/change-record.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { SearchTurns } from "#features/storage/snapshots/search-turns.ts";
import { defineJob } from "#node/define-job.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { formatFor } from "#version/formats.ts";
import { type ChangeSearch, changeSearch, type FileChange, smbEndpoints } from "../contract.ts";
import { hasChangeRecord } from "./recorder.ts";

const mostChanges = 50;
const mostGaps = 5;

const isoTime = (seconds: number): string => new Date(1000 * seconds).toISOString();
const utc = (seconds: number): string => `${isoTime(seconds).slice(0, 16).replace("T", " ")} UTC`;

function gapText({ host, since, until, cause }: Omit<Gap, "until"> & { readonly until?: number }): string {
  const time = until === undefined ? `since ${utc(since)}` : `from ${utc(since)} to ${utc(until)}`;
  const reasons = {
    module: `${time}, because the Samba on ${host} ${until === undefined ? "runs" : "ran"} without its module for auditing`,
    space: `${time}, because the system disk of ${host} ${until === undefined ? "is" : "was"} full`,
    overflow: `${time}, because ${host} could not store so many changes while microcephd or Ceph was unavailable`,
    crash: `of some seconds before ${host} crashed or lost power. That host was back at ${utc(until ?? since)}`,
    undelivered: `for the last changes that ${host} served, because that host has not delivered them`,
  };
  return `The record of deletions and renames may have a gap ${reasons[cause]}.`;
}

/** @param delivered the handles of the hosts that have just delivered all their changes */
export function gapTexts(
  { periods, gaps, dropped }: Coverage,
  shares: readonly Pick<Share, "name" | "path">[],
  since: number,
  delivered: readonly string[],
): string[] {
  const open = periods.flatMap((one) =>
    one.cause === null && delivered.includes(one.host)
      ? []
      : gapText({ ...one, cause: one.cause ?? "undelivered" }),
  );
  const cut = shares.flatMap(({ name, path }) => {
    const until = dropped[path];
    return until === undefined
      ? []
      : `The record of ${name} begins at ${utc(until)}, because it was full or the share had been removed.`;
  });
  const past = gaps.filter(({ until }) => until >= since).sort((a, b) => b.until - a.until);
  const all = [...open, ...cut, ...past.map(gapText)];
  return all.length <= mostGaps + 1
    ? all
    : [...all.slice(0, mostGaps), `The record has ${all.length - mostGaps} more gaps.`];
}

/** A move into the recycle bin is a deletion. */
export function fileChange(
  share: string,
  [seconds, user, computer, address, path, to]: ChangeLine,
): FileChange {
  const isInBin = (one: string): boolean => one.startsWith(`${recycleBinName}/`);
  const isDeleted = to === undefined || (to !== null && isInBin(to) && !isInBin(path));
  const action = isDeleted ? "deleted" : "renamed";
  return { share, path, action, to: isDeleted ? null : to, user, computer, address, at: isoTime(seconds) };
}

/** The folders above the files that a search has found, each with the earliest time at which it still had such a file. */
export function foldersOf(share: string, files: ChangeSearch["files"]): Record<string, number> {
  const folders = new Map<string, number>();
  for (const { path, seen_at: seenAt } of files.filter((one) => one.share === share)) {
    const names = path.split("/").slice(path.startsWith(`${recycleBinName}/`) ? 1 : 0, -1);
    const since = seenAt === null ? 0 : Date.parse(seenAt) / 1000;
    for (const depth of names.keys()) {
      const folder = names.slice(0, depth + 1).join("/");
      folders.set(folder, Math.min(since, folders.get(folder) ?? since));
    }
  }
  return Object.fromEntries(folders);
}

export const changeSearchJob = defineJob({
  kind: "smb.find-changes",
  topic: null,
  request: changeSearch,
  result: smbEndpoints.findSmbChanges.result,
  needs: "ceph",
  run: async ({ text, share: pattern, files }, { cluster, daemon, report, signal }) => {
    const shares = sharesOf(cluster.document.view().services).filter(({ name }) =>
      pattern.endsWith("*") ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
    );
    const none = { changes: [], since: null };
    if (shares.length === 0) return { ...none, gaps: [] };
    if (!hasChangeRecord(cluster)) {
      const gap = `Deletions and renames are recorded only once all members are updated, and the cluster uses format ${formatFor.changeRecord}.`;
      return { ...none, gaps: [gap] };
    }
    const delivered = await requestDelivery(cluster, signal);
    const since = cluster.deps.now() / 1000 - keptSeconds;
    const folders = Object.fromEntries(shares.map(({ name, path }) => [path, foldersOf(name, files)]));
    const query = { text, shares: folders, since, limit: mostChanges + 1 };
    const { found, coverage } = await daemon.resident(SearchTurns).run(
      () => findChanges(pathsOf(cluster), query, signal),
      (step) => report(0, step),
      signal,
    );
    const names = new Map(shares.map(({ name, path }) => [path, name]));
    const rest = `Only the newest ${mostChanges} deletions and renames are shown. To see others, type more of the name, or add the name of a folder.`;
    const isAwaited = coverage.begin === null && shares.some(({ smb }) => smb);
    return {
      changes: found.slice(0, mostChanges).map(([path, line]) => fileChange(names.get(path) ?? path, line)),
      since: coverage.begin === null ? null : isoTime(Math.max(since, coverage.begin)),
      gaps: [
        ...(found.length > mostChanges ? [rest] : []),
        ...(isAwaited ? ["The SMB gateway has not delivered any deletions and renames yet."] : []),
        ...gapTexts(coverage, shares, since, delivered),
      ],
    };
  },
});
