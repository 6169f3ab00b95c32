// Which shares are home folders. `shares/home-folders.ts` creates them.

import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { accessOf } from "#features/storage/share-volumes/rights.ts";
import type { Share, ShareRef } from "#features/storage/share-volumes/share-schema.ts";
import { shareId } from "#features/storage/share-volumes/stored-shares.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { wholeValue } from "#state/document/merge-rule.ts";
import { type Account, accountsOf } from "./accounts.ts";

export const homeFoldersEntry = new EntryKind<{ readonly isEnabled: boolean }>({
  key: "home-folders",
  schema: z.object({ isEnabled: z.boolean() }),
  merge: wholeValue(),
  title: () => "the setting for home folders",
});

/** A home folder's ID follows from the name that it was created with, which the account keeps after a rename. */
export function wasHomeOf({ home }: Pick<Account, "home">, share: ShareRef): boolean {
  if (home === undefined) return false;
  // A list of shares asks this for every pair of a share and an account, so the usual case computes no ID.
  return share.id === undefined
    ? home.toLowerCase() === share.name.toLowerCase()
    : shareId(home) === share.id;
}

/** Undefined if the user never had a home folder, or if that share was removed or no longer admits the user. */
export function homeOf(account: Account, shares: readonly Share[]): string | undefined {
  return shares.find((share) => wasHomeOf(account, share) && accessOf(share, account) !== null)?.name;
}

/** Whether a share may be the home folder of a present or former user. Such a share is never offered to other users. */
export function mayBeHome(
  share: Share,
  services: DesiredServices,
  accounts: readonly Account[] = accountsOf(services),
): boolean {
  if (share.isHome || accounts.some((account) => wasHomeOf(account, share))) return true;
  // Version 0.4.0 did not set `isHome`. A home folder whose user it removed is left without users.
  const admitsNobody = !share.allUsers && share.users.length + share.readOnlyUsers.length === 0;
  return admitsNobody && homeFoldersEntry.get(services) !== undefined;
}
