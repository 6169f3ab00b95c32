// The monitors cannot compare and write in one step, so a user's own change never writes the owner's key. It has a key of
// its own, whose value counts only until the owner sets a password again (docs/design/shares.md#changes-of-a-password).

import { hash } from "node:crypto";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Text } from "#health/text.ts";
import { type Account, ownPasswordKey, passwordKey, passwordsPrefix } from "./accounts.ts";

type KeyStore = Pick<CephCommands, "secrets">;
type Versions = Pick<Account, "name" | "passwordSetAt" | "passwordChangedAt">;

export interface StoredPassword {
  /** The hash of the password that is in effect; undefined if the monitors have lost it. */
  readonly hash: string | undefined;
  /** Identifies the password that the owner set last. */
  readonly generation: string;
}

export async function readStoredPassword(
  ceph: KeyStore,
  account: Versions,
  call: CallOptions,
): Promise<StoredPassword> {
  return passwordIn(await ceph.secrets(`${passwordsPrefix}${account.name}/`, call), account);
}

/**
 * The hashes of the passwords that are in effect, by user name. One program reads them all. A user whose
 * hash the monitors have lost is absent.
 */
export async function readPasswordHashes(
  ceph: KeyStore,
  accounts: readonly Versions[],
  call: CallOptions,
): Promise<Map<string, string>> {
  const hashes = new Map<string, string>();
  if (accounts.length === 0) return hashes;
  const stored = await ceph.secrets(passwordsPrefix, call);
  for (const account of accounts) {
    const found = passwordIn(stored, account).hash;
    if (found !== undefined) hashes.set(account.name, found);
  }
  return hashes;
}

/** Considers both keys, because this member may not have learnt of a user's change yet. */
function passwordIn(
  stored: ReadonlyMap<string, string>,
  { name, passwordSetAt, passwordChangedAt }: Versions,
): StoredPassword {
  const set = stored.get(passwordKey(name));
  const own = stored.get(ownPasswordKey(name));
  const generation = hash("sha256", `${passwordSetAt} ${set}`);
  if (own === undefined) return { hash: passwordChangedAt === undefined ? set : undefined, generation };
  const [ownHash, ownGeneration] = own.split(" ");
  return { hash: ownGeneration === generation ? ownHash : set, generation };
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

/** Awaits the write of a new password. Only Ceph's refusal proves that it was not stored. Throws PASSWORD_UNCONFIRMED. */
export async function confirmWrite(write: Promise<void>, name: string, hint: string | Text): Promise<void> {
  try {
    await write;
  } catch (cause) {
    if (isMicrocephError(cause, "CEPH_REFUSED")) throw cause;
    throw new MicrocephError(
      "PASSWORD_UNCONFIRMED",
      `the cluster did not confirm the new password of ${name}, so it is unknown whether the old or the new one will work`,
      { hint, data: { name }, cause },
    );
  }
}
