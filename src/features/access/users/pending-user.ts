import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { say, withCommand } from "#health/text.ts";
import { accountsOf, passwordKey, pendingPasswordKey, uidFor } from "./accounts.ts";
import { ntHash } from "./nt-hash.ts";
import {
  type Credentials,
  dropStaleAccess,
  hasAccount,
  putAccount,
  refuseExistingUser,
  type UserDeps,
} from "./users.ts";

// A job that adds a user must not have the password in its record. The password's hash waits in the monitors' key store
// instead, under a key that no gateway reads.

const callTimeoutMs = 15_000;

export interface PendingUserDeps extends UserDeps {
  readonly ceph: Pick<CephCommands, "secret" | "setSecret" | "removeSecret">;
}

/**
 * Stores the hash for `addPendingUser`. If the user exists with this password, nothing changes, so that an interrupted
 * request can be repeated. Throws NAME_TAKEN, or USAGE if the cluster has too many users.
 */
export async function prepareUser(
  { name, password }: Credentials,
  { cluster, ceph, signal }: PendingUserDeps,
): Promise<void> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const hash = ntHash(password);
  if (hasAccount(cluster, name) && (await ceph.secret(passwordKey(name), call)) === hash) return;
  refuseExistingUser(cluster, name, "new_user.name");
  uidFor(name, accountsOf(cluster.document.view().services));
  const pending = await ceph.secret(pendingPasswordKey(name), call);
  if (pending !== undefined && pending !== hash) {
    throw new MicrocephError(
      "NAME_TAKEN",
      `another request is adding the user ${name} with a different password`,
      {
        hint: say`wait until that request has ended. If it was abandoned, add the user again${withCommand("open", { words: ["user", "add", name] })}`,
        data: { name },
      },
    );
  }
  await ceph.setSecret(pendingPasswordKey(name), hash, call);
}

/**
 * Adds the user of `prepareUser`. It can run again after a crash, and then neither replaces a password that was set
 * meanwhile nor revives a user who was removed. Throws NAME_TAKEN, NOT_FOUND.
 */
export async function addPendingUser(
  name: string,
  { cluster, ceph, signal }: PendingUserDeps,
): Promise<void> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const hash = await ceph.secret(pendingPasswordKey(name), call);
  if (hash !== undefined) {
    refuseExistingUser(cluster, name, "new_user.name");
    await ceph.setSecret(passwordKey(name), hash, call);
    await ceph.removeSecret(pendingPasswordKey(name), call);
  } else if ((await ceph.secret(passwordKey(name), call)) === undefined) {
    throw new MicrocephError(
      "NOT_FOUND",
      `the new user ${name} was removed, or another request to add this user has failed`,
      {
        hint: "To add the user again, repeat the request.",
        data: { name },
      },
    );
  }
  if (hasAccount(cluster, name)) return;
  dropStaleAccess(cluster, name);
  putAccount(cluster, name);
}

/** Deletes the hash of a user who will not be added. */
export function discardPendingUser(name: string, { ceph, signal }: PendingUserDeps): Promise<void> {
  return ceph.removeSecret(pendingPasswordKey(name), { deadlineMs: callTimeoutMs, signal });
}
