import type { CephCommands } from "#ceph/command/commands.ts";
import { type Account, hasSamePassword } from "#features/access/users/accounts.ts";
import { readPasswordHashes } from "#features/access/users/passwords.ts";
import { ntHashText } from "./samba.ts";
import type { Login } from "./samba-config.ts";

const callTimeoutMs = 10_000;

/**
 * Adds the hash of its password to each account. The monitors are asked only if a password has changed since
 * `known`. An account whose current hash cannot be read is listed in `missing`, so an old password never works again.
 */
export async function readLogins(
  ceph: Pick<CephCommands, "secrets"> | null,
  accounts: readonly Account[],
  known: readonly Login[],
): Promise<{ readonly logins: Login[]; readonly missing: string[]; readonly isUnanswered: boolean }> {
  const byName = new Map(known.map((one) => [one.name, one]));
  const knownHash = (account: Account): string | undefined => {
    const one = byName.get(account.name);
    return one !== undefined && hasSamePassword(one, account) ? one.hash : undefined;
  };
  const changed = accounts.filter((account) => knownHash(account) === undefined);
  const call = { deadlineMs: callTimeoutMs, urgent: true };
  // Any error: the other users are served, and the caller reports that the monitors have not answered.
  const read = ceph && (await readPasswordHashes(ceph, changed, call).catch(() => null));
  const logins: Login[] = [];
  const missing: string[] = [];
  for (const account of accounts) {
    const hash = ntHashText.safeParse(knownHash(account) ?? read?.get(account.name)).data;
    if (hash === undefined) missing.push(account.name);
    else logins.push({ ...account, hash });
  }
  return { logins, missing, isUnanswered: read === null && missing.length > 0 };
}

/**
 * The logins for which the monitors store another password. A change whose request was interrupted or timed out reaches
 * only the monitors. A password that they have lost stays in use. Throws the errors of Ceph.
 */
export async function outdatedLogins(
  ceph: Pick<CephCommands, "secrets">,
  logins: readonly Login[],
  signal: AbortSignal,
): Promise<Login[]> {
  const stored = await readPasswordHashes(ceph, logins, { deadlineMs: callTimeoutMs, signal });
  return logins.filter(({ name, hash }) => (ntHashText.safeParse(stored.get(name)).data ?? hash) !== hash);
}
