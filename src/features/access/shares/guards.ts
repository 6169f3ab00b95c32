import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { NfsExport } from "#features/access/nfs/ganesha-config.ts";
import { refuseNestedExport } from "#features/access/nfs/nested-exports.ts";
import { isAboveShares, overlapsShare } from "#features/access/nfs/share-overlap.ts";
import { exportsOf } from "#features/access/nfs/stored-exports.ts";
import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import { findShare, pseudoPathOf, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { say, withCommand } from "#health/text.ts";

/** SMB clients cache files and lock them in Samba. An NFS client sees neither, so its writes could corrupt a file. */
function isSecondWriter(one: NfsExport, share: ShareSettings): boolean {
  return !one.readOnly && share.writer === "smb" && overlapsShare(one, share);
}

/** Throws SECOND_WRITER or NAME_TAKEN if an existing NFS export conflicts with a share. */
export function refuseConflictingExports(services: DesiredServices, share: ShareSettings): void {
  const existing = findShare(services, share.name);
  if (share.nfs && !existing?.nfs) refuseNestedExport(exportsOf(services), pseudoPathOf(share));
  for (const one of exportsOf(services)) {
    const isOwn = overlapsShare(one, share) && !isAboveShares(one.path);
    // The export of an existing share follows that share's settings.
    if (isOwn && one.pseudo === pseudoPathOf(share) && existing?.nfs) continue;
    // For a new share, `refuseExposure` rejects every such export.
    if (existing !== undefined && isSecondWriter(one, share)) {
      throw new MicrocephError(
        "SECOND_WRITER",
        `NFS clients could change the files of the share ${share.name} through the existing export ${one.pseudo}, which exports ${one.path} of the file system ${one.fs}`,
        { data: { share: share.name, pseudo_path: one.pseudo } },
      );
    }
    if (share.nfs && one.pseudo === pseudoPathOf(share) && !isOwn) {
      throw new MicrocephError("NAME_TAKEN", `the NFS export ${one.pseudo} already exists`, {
        hint: say`choose another name for the share, or remove the export${withCommand("removeExport", { name: one.pseudo })}`,
        data: { pseudo_path: one.pseudo },
      });
    }
  }
}

/** Throws SHARE_EXPOSED if an existing NFS export, even a read-only one, would bypass a new share's users and clients. */
export function refuseExposure(services: DesiredServices, share: ShareSettings): void {
  // The export that a removed share has left follows the new share's settings, or is removed.
  const covering = exportsOf(services).find((one) => !one.ofShare && overlapsShare(one, share));
  if (covering === undefined) return;
  throw new MicrocephError(
    "SHARE_EXPOSED",
    `NFS clients could read the files of the share ${share.name} through the existing export ${covering.pseudo}, which exports ${covering.path} of the file system ${covering.fs}`,
    {
      hint: say`remove the export${withCommand("removeExport", { name: covering.pseudo })}{, or put the share into another file system|}. Nothing was changed`,
      data: { share: share.name, pseudo_path: covering.pseudo },
    },
  );
}

/** Throws USED_BY_SHARE if an NFS export belongs to a share. */
export function refuseShareExport(services: DesiredServices, pseudo: string): void {
  const share = sharesOf(services).find((one) => one.nfs && pseudoPathOf(one) === pseudo);
  if (share === undefined) return;
  throw new MicrocephError("USED_BY_SHARE", `the export ${pseudo} belongs to the share ${share.name}`, {
    hint: say`change {it|the share's settings}${withCommand("open", { words: ["share", "set", share.name] })}`,
    data: { shares: [share.name] },
  });
}

/** Throws USED_BY_SHARE if a file system holds a share. */
export function refuseSharedFileSystem(services: DesiredServices, fs: string): void {
  const shares = sharesOf(services).flatMap((one) => (one.fs === fs ? one.name : []));
  if (shares.length === 0) return;
  throw new MicrocephError(
    "USED_BY_SHARE",
    `the file system ${fs} holds these shares: ${shares.join(", ")}`,
    {
      hint: say`remove each share first${withCommand("open", { words: ["share", "remove", "NAME"] })}`,
      data: { shares },
    },
  );
}
