import { basename, dirname } from "node:path/posix";
import { isDeepStrictEqual } from "node:util";
import { isExportOf } from "#features/access/nfs/share-overlap.ts";
import { exportEntry, exportsOf, removeStoredExport } from "#features/access/nfs/stored-exports.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { canWrite, squashOf } from "#features/storage/share-volumes/rights.ts";
import { findShare, isIdInUse, shareEntry } from "#features/storage/share-volumes/stored-shares.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";

/**
 * Makes the exports of shares agree with the shares. The two are separate entries, so a merge can leave an export whose
 * share was removed or narrowed on another member.
 */
export function alignExports({ document }: Pick<WritesDocument, "document">): void {
  const { services } = document.view();
  for (const one of exportsOf(services)) {
    const share = findShare(services, one.pseudo.slice(1));
    const id = basename(dirname(one.path));
    const isUnreadable = isIdInUse(services, id) && shareEntry.get(services, id) === undefined;
    const belongs = share !== undefined && isExportOf(share, one);
    // An export from an earlier version has no mark, and is recognised only while its share exists.
    if (isUnreadable || !(belongs || one.ofShare)) continue;
    if (!belongs || !share.nfs) {
      removeStoredExport(document, one.pseudo);
      continue;
    }
    const clients = clientListsOf(share).nfs;
    // Only the job that changes the share grants write access, because it first waits for the SMB gateway.
    const rights = { readOnly: one.readOnly || !canWrite(share, "nfs"), squash: squashOf(share) };
    const hasRights = rights.readOnly === one.readOnly && rights.squash === one.squash;
    if (!hasRights || !isDeepStrictEqual(clients.toSorted(), one.clients.toSorted()))
      exportEntry.put(document, { ...one, ...rights, clients });
  }
}

export const keepExportsAligned: ReconcilerFactory = (member) => [
  {
    triggers: ["document"],
    failureMessage: "could not update the NFS export of a share",
    run: async () => {
      if (!member.document.refetching) alignExports(member);
    },
  },
];
