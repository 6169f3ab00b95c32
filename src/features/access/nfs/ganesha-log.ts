import { join } from "node:path";
import { type DaemonDeps, unitName } from "../../../ceph/daemons/deps.ts";
import { readTail } from "../../../files/tail.ts";
import type { Handle } from "../../../ids/ids.ts";

// ganesha reports only in its log which exports it could not mount, and why it has exited.

const logBytes = 256 * 1024;
const startMarker = "nfs-ganesha Starting";
const servingMarker = "NFS SERVER INITIALIZED";
const reloadMarker = "Received SIGHUP";
const exportFailure = "Could not create export for (";
/** The directory or its file system does not exist. */
const notFound = /Unable to mount Ceph cluster for .* : No such file or directory$/m;

/** The end of the log of this node's gateway. */
export async function readNfsLog({ paths }: Pick<DaemonDeps, "paths">, handle: Handle): Promise<string> {
  return (await readTail(join(paths.supervisors, unitName("nfs", handle), "log"), logBytes)) ?? "";
}

/** The log of each start since the gateway last began to serve, oldest first. The last start may be in progress. */
export function unfinishedStarts(log: string): string[] {
  const starts = log.split(startMarker).slice(1);
  return starts.slice(starts.findLastIndex((start) => start.includes(servingMarker)) + 1);
}

/** The pseudo paths on which a start has failed because their directories do not exist; none once the gateway serves. */
export function deletedIn(log: string): Set<string> {
  const failures = unfinishedStarts(log).flatMap(failuresIn);
  return new Set(failures.filter(({ cause }) => notFound.test(cause)).map(({ pseudo }) => pseudo));
}

/** The pseudo paths that the gateway could not mount when it last read its exports, or that were omitted from its start. */
export function missingIn(log: string): Set<string> {
  const at = Math.max(0, log.lastIndexOf(startMarker), log.lastIndexOf(reloadMarker));
  const omitted = log.startsWith(startMarker, at) ? deletedIn(log.slice(0, at)) : [];
  return new Set([...omitted, ...failuresIn(log.slice(at)).map(({ pseudo }) => pseudo)]);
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
  const hasOtherCause = start.includes(exportFailure) || start.includes(":NFS STARTUP :CRIT :");
  return start.includes("Config File (") && start.includes("Fatal errors.") && !hasOtherCause;
}
