import type { FileVersion, FoundFiles } from "../contract.ts";

/**
 * Searches the cluster and then each backup target, for the terminal and the page. Each place has a job of its own, so
 * that the quick places are shown while the slow ones are still being searched.
 * @param search runs the job for a backup target, or for the cluster
 * @param reasonOf describes why a search has failed, or throws if the user has cancelled it
 */
export async function* searchEverywhere(
  targets: readonly { readonly name: string }[],
  search: (from: string | undefined) => Promise<FoundFiles>,
  reasonOf: (error: unknown) => string,
): AsyncGenerator<FoundFiles> {
  for (const from of [undefined, ...targets.map(({ name }) => name)]) {
    const place = from === undefined ? "recycle bins and snapshots" : `backup target ${from}`;
    yield await search(from).catch((error: unknown) => ({
      versions: [],
      unsearched: [`The ${place} could not be searched: ${reasonOf(error)}`],
    }));
  }
}

export function joined(parts: readonly FoundFiles[]): FoundFiles {
  return {
    versions: parts.flatMap(({ versions }) => versions),
    unsearched: parts.flatMap(({ unsearched }) => unsearched),
  };
}

export function nothingFoundText({ unsearched }: FoundFiles): string {
  return `No name matches in ${unsearched.length === 0 ? "the recycle bins, snapshots and backups" : "the places that were searched"}.`;
}

/** Where a version is kept. */
export function placeText(version: FileVersion, timeText: (time: string) => string): string {
  const { copy, kept_in, mirrored_from: site } = version;
  if (kept_in !== undefined) {
    const snapshot = copy === null ? "" : `, in its snapshot of ${timeText(copy.at)}`;
    return site === undefined
      ? `In a removed share${snapshot}. To reach it, create a share with the same name`
      : `In a share that is mirrored from ${site}${snapshot}. Look for it at ${site}`;
  }
  if (copy === null) return "In the recycle bin";
  if (copy.target === undefined) return `In the snapshot of ${timeText(copy.at)}`;
  const origin = copy.former ? ", from a deleted or excluded source, or from another cluster" : "";
  return `In the backup of ${timeText(copy.at)} on ${copy.target}${origin}`;
}

/** A request cannot contain a name that is not UTF-8, so this returns that name's folder, which is "" at the top. */
export function restorablePath({ path }: FileVersion): string {
  return path.replace(/(?:^|\/)[^/]*\ufffd.*/s, "");
}

/** The request that moves a version out of the recycle bin; null if no request can name the version. */
export function undeleteRequest(version: FileVersion): { name: string; path: string } | null {
  const path = restorablePath(version);
  return path.includes("/") ? { name: version.source.slice("share:".length), path } : null;
}
