import { hash } from "node:crypto";
import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { type Account, accountsOf, usableAccounts } from "#features/access/users/accounts.ts";
import { clientListsOf } from "#features/storage/share-volumes/client-lists.ts";
import { accessOf, canWrite } from "#features/storage/share-volumes/rights.ts";
import { type Share, share } from "#features/storage/share-volumes/share-schema.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";

/** A share as the gateway serves it, with every user who has access named in one of the two lists. */
export const servedShare = share
  .pick({ name: true, fs: true, path: true, clients: true, quotaBytes: true, timeMachine: true })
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

export function desiredOf(services: DesiredServices): Desired {
  return {
    shares: sharesOf(services).filter(({ smb }) => smb),
    accounts: usableAccounts(accountsOf(services)),
  };
}

export function desiredDigest(desired: Desired): string {
  return hash("sha256", JSON.stringify(desired));
}

/** Parsing orders the fields, so that a stored share and a computed share have the same checksum. */
export function shareDigest(served: ServedShare): string {
  return hash("sha256", JSON.stringify(servedShare.parse(served)));
}

/** A share to which no account has access is omitted, because Samba reads an empty list of users as everybody. */
export function servedShares(
  shares: readonly Share[],
  accounts: readonly Pick<Account, "name" | "groups">[],
): ServedShare[] {
  return shares.flatMap((one) => {
    const { name, fs, path, quotaBytes, timeMachine } = one;
    const clients = clientListsOf(one).smb;
    const admitted = accounts.filter((account) => accessOf(one, account) !== null);
    if (admitted.length === 0) return [];
    const mayWrite = (account: (typeof accounts)[number]): boolean =>
      canWrite(one, "smb") && accessOf(one, account) === "write";
    return {
      ...{ name, fs, path, clients, quotaBytes, timeMachine },
      writers: admitted.filter(mayWrite).map((account) => account.name),
      readers: admitted.filter((account) => !mayWrite(account)).map((account) => account.name),
      isWrittenByNfs: canWrite(one, "nfs"),
      ...(one.recycleSeconds !== undefined && { hasRecycleBin: true as const }),
    };
  });
}

export function withoutWriters(served: ServedShare): ServedShare {
  return { ...served, writers: [], readers: [...served.writers, ...served.readers] };
}

/** The shares whose connections must be closed after a change. Samba checks access and loads modules only when a client connects. */
export function sharesToClose(before: readonly ServedShare[], after: readonly ServedShare[]): string[] {
  const isWithin = (some: readonly string[], all: readonly string[]): boolean =>
    some.every((one) => all.includes(one));
  const keepsAccess = (old: ServedShare, now: ServedShare): boolean =>
    old.name === now.name &&
    old.path === now.path &&
    old.isWrittenByNfs === now.isWrittenByNfs &&
    old.hasRecycleBin === now.hasRecycleBin &&
    isWithin(old.writers, now.writers) &&
    isWithin(old.readers, [...now.writers, ...now.readers]) &&
    (now.clients.length === 0 || (old.clients.length > 0 && isWithin(old.clients, now.clients)));
  return before.filter((old) => !after.some((now) => keepsAccess(old, now))).map(({ name }) => name);
}
