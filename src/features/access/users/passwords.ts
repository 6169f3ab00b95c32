// The monitors cannot compare and write in one step, so a user's own change never writes the owner's key. It has a key of
// its own, whose value counts only until the owner sets a password again (docs/design/shares.md#changes-of-a-password).
import { hash } from "node:crypto";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { type Account, ownPasswordKey, passwordKey } from "./accounts.ts";

type KeyStore = Pick<CephCommands, "secret">;

export interface StoredPassword {
  /** The hash of the password that is in effect; undefined if the monitors have lost it. */
  readonly hash: string | undefined;
  /** Identifies the password that the owner set last. */
  readonly generation: string;
}

/** Reads both keys, because this member may not have learnt of a user's change yet. */
export async function readStoredPassword(
  ceph: KeyStore,
  { name, passwordSetAt, passwordChangedAt }: Pick<Account, "name" | "passwordSetAt" | "passwordChangedAt">,
  call: CallOptions,
): Promise<StoredPassword> {
  const [set, own] = await Promise.all([
    ceph.secret(passwordKey(name), call),
    ceph.secret(ownPasswordKey(name), call),
  ]);
  const generation = hash("sha256", `${passwordSetAt} ${set}`);
  if (own === undefined) return { hash: passwordChangedAt === undefined ? set : undefined, generation };
  const [ownHash, ownGeneration] = own.split(" ");
  return { hash: ownGeneration === generation ? ownHash : set, generation };
}

/** The hash of the password that the account's entry stands for; undefined if the monitors have lost it. */
export async function readPasswordHash(
  ceph: KeyStore,
  account: Account,
  call: CallOptions,
): Promise<string | undefined> {
  if (account.passwordChangedAt === undefined) return ceph.secret(passwordKey(account.name), call);
  return (await readStoredPassword(ceph, account, call)).hash;
}

/** Stores a user's own password, which replaces the owner's password of that generation and of no other. */
export function storeOwnPassword(
  ceph: Pick<CephCommands, "setSecret">,
  name: string,
  password: StoredPassword & { readonly hash: string },
  call: CallOptions,
): Promise<void> {
  return ceph.setSecret(ownPasswordKey(name), `${password.hash} ${password.generation}`, call);
}
