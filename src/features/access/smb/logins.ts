import type { CephCommands } from "#ceph/command/commands.ts";
import { type Account, hasSamePassword } from "#features/access/users/accounts.ts";
import { readPasswordHash } from "#features/access/users/passwords.ts";
import { ntHashText } from "./samba.ts";
import type { Login } from "./samba-config.ts";

const callTimeoutMs = 10_000;

/**
 * Adds the hash of its password to each account. Only the hashes that have changed since `known` are read from the
 * monitors. An account whose current hash cannot be read is listed in `missing`, so an old password never works again.
 */
export async function readLogins(
  ceph: Pick<CephCommands, "secret"> | null,
  accounts: readonly Account[],
  known: readonly Login[],
): Promise<{ readonly logins: Login[]; readonly missing: string[]; readonly isUnanswered: boolean }> {
  const logins: Login[] = [];
  const missing: string[] = [];
  let keyStore = ceph;
  for (const account of accounts) {
    const { name } = account;
    const text =
      known.find((one) => one.name === name && hasSamePassword(one, account))?.hash ??
      (keyStore &&
        (await readPasswordHash(keyStore, account, { deadlineMs: callTimeoutMs, urgent: true }).catch(() => {
          // The monitors do not answer, and each further request would wait just as long.
          keyStore = null;
        })));
    const hash = ntHashText.safeParse(text).data;
    if (hash === undefined) missing.push(name);
    else logins.push({ ...account, hash });
  }
  return { logins, missing, isUnanswered: keyStore === null && missing.length > 0 };
}
