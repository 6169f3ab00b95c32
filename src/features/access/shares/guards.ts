import type { DesiredServices } from "../../../control/services/daemon-kind.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import type { ShareSettings } from "../../storage/share-volumes/share-schema.ts";
import { findShare, pseudoPathOf, sharesOf } from "../../storage/share-volumes/stored-shares.ts";
import { subvolumeDirectory } from "../../storage/share-volumes/subvolumes.ts";
import type { NfsExport } from "../nfs/ganesha-config.ts";
import { exportsOf } from "../nfs/stored-exports.ts";

type Exported = Pick<NfsExport, "pseudo" | "fs" | "path" | "readOnly">;

function contains(directory: string, path: string): boolean {
  return directory === "/" || `${path}/`.startsWith(`${directory}/`);
}

/** SMB clients cache files and lock them in Samba. An NFS client sees neither, so its writes could corrupt a file. */
function isSecondWriter({ fs, path, readOnly }: Exported, share: ShareSettings): boolean {
  if (readOnly || share.writer !== "smb" || fs !== share.fs) return false;
  return contains(path, subvolumeDirectory(share)) || contains(subvolumeDirectory(share), path);
}

/** Throws SECOND_WRITER or NAME_TAKEN if an existing NFS export conflicts with a share. */
export function refuseConflictingExports(services: DesiredServices, share: ShareSettings): void {
  for (const one of exportsOf(services)) {
    const isOwn = one.fs === share.fs && contains(subvolumeDirectory(share), one.path);
    // The export of an existing share follows that share's settings.
    if (isOwn && one.pseudo === pseudoPathOf(share) && findShare(services, share.name)?.nfs) continue;
    if (isSecondWriter(one, share)) {
      throw new MicrocephError(
        "SECOND_WRITER",
        `NFS clients could change the files of the share ${share.name} through the existing export ${one.pseudo}, which exports ${one.path} of the file system ${one.fs}`,
        { data: { share: share.name, pseudo_path: one.pseudo } },
      );
    }
    if (share.nfs && one.pseudo === pseudoPathOf(share) && !isOwn) {
      throw new MicrocephError("NAME_TAKEN", `the NFS export ${one.pseudo} already exists`, {
        hint: "Choose another name for the share, or remove the export with `microceph nfs export remove`.",
        data: { pseudo_path: one.pseudo },
      });
    }
  }
}

/** Throws SHARE_EXPOSED if an existing NFS export, even a read-only one, would bypass a new share's users and clients. */
export function refuseExposure(services: DesiredServices, share: ShareSettings): void {
  const covering = exportsOf(services).find(
    ({ fs, path }) => fs === share.fs && contains(path, subvolumeDirectory(share)),
  );
  if (covering === undefined) return;
  throw new MicrocephError(
    "SHARE_EXPOSED",
    `NFS clients could read the files of the share ${share.name} through the existing export ${covering.pseudo}, which exports ${covering.path} of the file system ${covering.fs}`,
    { data: { share: share.name, pseudo_path: covering.pseudo } },
  );
}

/** Throws SECOND_WRITER if a new NFS export could change the files of a share that is written through SMB. */
export function refuseSecondWriter(services: DesiredServices, requested: Exported): void {
  const share = sharesOf(services).find((one) => isSecondWriter(requested, one));
  if (share === undefined) return;
  throw new MicrocephError(
    "SECOND_WRITER",
    `the export ${requested.pseudo} would let NFS clients change the files of the share ${share.name}, which is writable ${share.isMixed ? "only through SMB and its own export" : "only through SMB"}`,
    { data: { share: share.name, pseudo_path: requested.pseudo } },
  );
}

/** Throws USED_BY_SHARE if an NFS export belongs to a share. */
export function refuseShareExport(services: DesiredServices, pseudo: string): void {
  const share = sharesOf(services).find((one) => one.nfs && pseudoPathOf(one) === pseudo);
  if (share === undefined) return;
  throw new MicrocephError("USED_BY_SHARE", `the export ${pseudo} belongs to the share ${share.name}`, {
    hint: `Change it with \`microceph share set ${shellWord(share.name)}\`.`,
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
      hint: "Remove each share first with `microceph share remove NAME`.",
      data: { shares },
    },
  );
}
