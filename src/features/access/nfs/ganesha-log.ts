import { join } from "node:path";
import { type DaemonDeps, unitName } from "#ceph/daemons/deps.ts";
import type { RefusedClient } from "#control/services/daemon-kind.ts";
import { readTail } from "#files/tail.ts";
import type { Handle } from "#ids/ids.ts";
import type { NfsExport } from "./ganesha-config.ts";

// ganesha reports only in its log which exports it could not mount, why it has exited, and whether it is in its grace period.

const logBytes = 256 * 1024;
/** The name before these words depends on whether ganesha was started by its path, as in the bundled runtime. */
const startMarker = " Starting: Ganesha Version";
const servingMarker = "NFS SERVER INITIALIZED";
const exitMarker = "Fatal errors.";
const reloadMarker = "Received SIGHUP";
const graceMarkers = { start: "NFS Server Now IN GRACE", end: "NFS Server Now NOT IN GRACE" };
const exportFailure = "Could not create export for (";
/** The directory or its file system does not exist. ganesha 15 uses the second wording. */
const notFound =
  /(?:Unable to mount Ceph cluster for .* :|Ceph mount for .* failed for .* with \(2\)) No such file or directory$/m;
/**
 * A reload has rejected the export with this pseudo path or ID. If the export replaces another one, that reload only
 * removes the predecessor, and the next reload succeeds.
 */
const rejection =
  /Pseudo path \((?<pseudo>.*)\) is a duplicate|(?:Path for export update|:CRIT :BUILDING PSEUDOFS: Export_Id) (?<id>\d+) /g;
/** With the supervisor's back-off, this many starts take at least a minute. */
const maxBlockedStarts = 7;

type Exports = readonly Pick<NfsExport, "id" | "pseudo">[];

/** The end of the log of this node's gateway. */
export async function readNfsLog({ paths }: Pick<DaemonDeps, "paths">, handle: Handle): Promise<string> {
  return (await readTail(join(paths.supervisors, unitName("nfs", handle), "log"), logBytes)) ?? "";
}

/** The log of each start since the gateway last began to serve, oldest first. The last start may be in progress. */
export function unfinishedStarts(log: string): string[] {
  const starts = log.split(startMarker).slice(1);
  return starts.slice(starts.findLastIndex((start) => start.includes(servingMarker)) + 1);
}

/**
 * The IDs of the exports to omit from the next start; none once the gateway serves. An export is omitted if its
 * directory does not exist, or if it keeps blocking starts in which another export could be mounted. Exports are omitted
 * by ID, because another export with the same ID would otherwise take the omitted one's place.
 */
export function omittedIn(log: string, exports: Exports): Set<number> {
  const idOf = new Map(exports.map(({ id, pseudo }) => [pseudo, id]));
  const omitted = new Set<number>();
  const blockedStarts = new Map<number, number>();
  for (const start of unfinishedStarts(log)) {
    const failures = failuresIn(start);
    const failedIds = new Set(failures.map(({ pseudo }) => idOf.get(pseudo)));
    const blocksOthers =
      start.includes(exitMarker) && exports.some(({ id }) => !failedIds.has(id) && !omitted.has(id));
    for (const { pseudo, cause } of failures) {
      const id = idOf.get(pseudo);
      if (id === undefined) continue;
      const count = (blockedStarts.get(id) ?? 0) + Number(blocksOthers);
      blockedStarts.set(id, count);
      if (notFound.test(cause) || count >= maxBlockedStarts) omitted.add(id);
    }
  }
  return omitted;
}

/** Whether the gateway refuses to open files, because it is waiting for its previous clients to reclaim their locks. */
export function isInGrace(log: string): boolean {
  return log.lastIndexOf(graceMarkers.start) > log.lastIndexOf(graceMarkers.end);
}

const refusal =
  /^(\d\d)\/(\d\d)\/(\d{4}) ([\d:]+) .*?\[(?:::ffff:)?([\da-f.:]+)\] .*:NFS4 :INFO :Unsupported minor version ([01])$/gm;

/** The clients that were refused because their NFS version is too old, oldest first. */
export function refusalsIn(log: string): RefusedClient[] {
  return [...log.matchAll(refusal)].map(([, day, month, year, time, address = "", minor]) => ({
    address,
    protocol: `NFS 4.${minor}`,
    alternative: `NFS 4.${Number(minor) + 1} or later (the mount option nfsvers=4.${Number(minor) + 1})`,
    at: Date.parse(`${year}-${month}-${day}T${time}`),
  }));
}

function hasExportFailure(log: string): boolean {
  return log.includes(exportFailure);
}

/** Whether the last start has ended for a reason other than `-x`, if the gateway is not running. */
export function hasCrashedAtStart(log: string): boolean {
  return unfinishedStarts(log).at(-1)?.includes(exitMarker) === false;
}

/** The pseudo paths that the gateway could not mount when it last read its exports, or that were omitted from its start. */
export function missingIn(log: string, exports: Exports): string[] {
  const at = Math.max(0, log.lastIndexOf(startMarker), log.lastIndexOf(reloadMarker));
  const omitted = log.startsWith(startMarker, at) ? omittedIn(log.slice(0, at), exports) : new Set<number>();
  const failed = new Set(failuresIn(log.slice(at)).map(({ pseudo }) => pseudo));
  for (const { groups } of log.slice(at).matchAll(rejection)) {
    if (groups?.pseudo !== undefined) failed.add(groups.pseudo);
    else omitted.add(Number(groups?.id));
  }
  return exports
    .filter(({ id, pseudo }) => omitted.has(id) || failed.has(pseudo))
    .map(({ pseudo }) => pseudo);
}

/** Each export that could not be created, with what was logged since the previous such export. */
function failuresIn(log: string): { readonly pseudo: string; readonly cause: string }[] {
  const parts = log.split(exportFailure);
  return parts
    .slice(1)
    .map((part, at) => ({ pseudo: part.split(") to (/", 1).join(), cause: parts[at] ?? "" }));
}

/**
 * Whether a start has ended only because `-x` makes every complaint about the configuration fatal. ganesha logs each of
 * its other reasons to exit as a critical message of the component `NFS STARTUP`.
 */
export function hasRejectedConfig(start: string): boolean {
  const hasOtherCause = hasExportFailure(start) || start.includes(":NFS STARTUP :CRIT :");
  return start.includes("Config File (") && start.includes(exitMarker) && !hasOtherCause;
}
