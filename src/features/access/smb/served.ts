import { hash } from "node:crypto";
import { z } from "zod";
import { type Account, accountsOf, usableAccounts } from "#features/access/users/accounts.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { admittedUsers, canWrite, type Grant } from "#features/storage/share-volumes/rights.ts";
import { type Share, share } from "#features/storage/share-volumes/share-schema.ts";
import { refOf, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { oncePerVersion } from "#state/document/once-per-version.ts";

/** A share as the gateway serves it, with every user who has access named in one of the two lists. */
export const servedShare = share
  .pick({ name: true, id: true, fs: true, path: true, clients: true, quotaBytes: true, timeMachine: true })
  .extend({
    writers: share.shape.users,
    readers: share.shape.users,
    isWrittenByNfs: z.boolean(),
    hasRecycleBin: z.literal(true).exactOptional(),
  });
export type ServedShare = z.output<typeof servedShare>;

/** What the document asks of the gateway. */
export interface Desired {
  readonly shares: readonly Share[];
  readonly accounts: readonly Account[];
}

export const desiredOf = oncePerVersion(
  (services): Desired => ({
    shares: sharesOf(services).filter(({ smb }) => smb),
    accounts: usableAccounts(accountsOf(services)),
  }),
);

/** A request that waits for the gateway compares the checksums five times a second. */
const digests = new WeakMap<Desired | ServedShare, string>();

export function desiredDigest(desired: Desired): string {
  return digests.getOrInsertComputed(desired, () => hash("sha256", JSON.stringify(desired)));
}

/** Parsing orders the fields, so that a stored share and a computed share have the same checksum. */
export function shareDigest(served: ServedShare): string {
  return digests.getOrInsertComputed(served, () => hash("sha256", JSON.stringify(servedShare.parse(served))));
}

/** A share to which no account has access is omitted, because Samba reads an empty list of users as everybody. */
export function servedShares(
  shares: readonly Share[],
  accounts: readonly Pick<Account, "name" | "groups">[],
): ServedShare[] {
  const admittedBy = admittedUsers(accounts);
  return shares.flatMap((one) => {
    const { fs, path, quotaBytes, timeMachine } = one;
    const clients = clientListsOf(one).smb;
    const admitted = admittedBy(one);
    if (admitted.length === 0) return [];
    const mayWrite = ({ access }: Grant): boolean => canWrite(one, "smb") && access === "write";
    return {
      ...refOf(one),
      ...{ fs, path, clients, quotaBytes, timeMachine },
      writers: admitted.filter(mayWrite).map((user) => user.name),
      readers: admitted.filter((user) => !mayWrite(user)).map((user) => user.name),
      isWrittenByNfs: canWrite(one, "nfs"),
      ...(one.recycleSeconds !== undefined && { hasRecycleBin: true as const }),
    };
  });
}

export function withoutWriters(served: ServedShare): ServedShare {
  return { ...served, writers: [], readers: [...served.writers, ...served.readers] };
}
