// An export ignores the users and clients of every share whose files it reaches (docs/design/ceph.md#nfs).

import { z } from "zod";
import type { ClusterState, DesiredServices } from "#control/services/daemon-kind.ts";
import type { Share, ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { pseudoPathOf, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { sharesDirectory, subvolumeDirectory } from "#features/storage/share-volumes/subvolumes.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { formatFor } from "#version/formats.ts";
import type { NfsExport } from "./ganesha-config.ts";

export type ExportedDirectory = Pick<NfsExport, "fs" | "path">;

/**
 * The file systems in which an open export lies above files of shares. The document does not otherwise know the files
 * that a removed share has left, so the leader records this finding.
 */
export const shareFilesEntry = new EntryKind<{ readonly fileSystems: readonly string[] }>({
  key: "exported-share-files",
  schema: z.object({ fileSystems: z.array(z.string()) }),
  merge: "observed",
});

function contains(directory: string, path: string): boolean {
  return directory === "/" || `${path}/`.startsWith(`${directory}/`);
}

/** Whether an exported directory lies above, at or inside the directory of a share. */
export function overlapsShare(
  { fs, path }: ExportedDirectory,
  share: Pick<ShareSettings, "name" | "id" | "fs">,
): boolean {
  const directory = subvolumeDirectory(share);
  return fs === share.fs && (contains(path, directory) || contains(directory, path));
}

/** Whether a path lies at or inside the directory that holds only shares, including removed and future ones. */
export function isAmongShares(path: string): boolean {
  return contains(sharesDirectory, path);
}

/** Whether a path contains all shares of its file system. */
export function isAboveShares(path: string): boolean {
  return contains(path, sharesDirectory);
}

export function isExportOf(share: Share, { pseudo, fs, path }: NfsExport): boolean {
  return pseudo === pseudoPathOf(share) && fs === share.fs && path === share.path;
}

/** Whether an export lets its clients reach a share's files, regardless of the share's users and clients. */
export function bypassesShare(one: NfsExport, share: Share): boolean {
  return overlapsShare(one, share) && !isExportOf(share, one);
}

/** A network with the prefix length 0 also admits everybody, and ganesha reads `0.0.0.0` as `*` (conf_lex.l). */
export function isOpenToAll({ clients }: Pick<NfsExport, "clients">): boolean {
  return clients.length === 0 || clients.some((client) => client === "0.0.0.0" || client.endsWith("/0"));
}

export function fileSystemsWithShareFiles(services: DesiredServices): readonly string[] {
  return shareFilesEntry.get(services)?.fileSystems ?? [];
}

/**
 * Returns a test for the exports that no gateway serves, because they would open the files of shares to everybody. Such
 * an export comes from an earlier version, from a backup of the cluster's state, or from a merge of concurrent edits.
 */
export function suspensionTest({
  services,
  format,
}: Pick<ClusterState, "services" | "format">): (one: NfsExport) => boolean {
  if (format < formatFor.suspendedExports) return () => false;
  let shares: readonly Share[] | undefined;
  return (one) => {
    if (one.ofShare || !isOpenToAll(one)) return false;
    shares ??= sharesOf(services);
    if (isAmongShares(one.path)) return !shares.some((share) => isExportOf(share, one));
    const holdsShares =
      shares.some(({ fs }) => fs === one.fs) || fileSystemsWithShareFiles(services).includes(one.fs);
    return isAboveShares(one.path) && holdsShares;
  };
}
