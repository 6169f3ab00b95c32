import type { CephCommands } from "../../../ceph/command/commands.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import type { ReadsDocument, WritesDocument } from "../../../node/member/member-roles.ts";
import { shareEntry, sharesWithout } from "../../storage/share-volumes/stored-shares.ts";
import {
  type Account,
  accountEntry,
  accountsOf,
  passwordKey,
  pendingPasswordKey,
  uidFor,
} from "./accounts.ts";
import type { UserRow } from "./contract.ts";
import { ntHash } from "./nt-hash.ts";

const callTimeoutMs = 15_000;

export interface UserDeps {
  readonly cluster: Pick<WritesDocument, "document">;
  readonly ceph: Pick<CephCommands, "setSecret" | "removeSecret">;
  readonly signal: AbortSignal;
}

export interface Credentials {
  readonly name: string;
  readonly password: string;
}

export function listUsers(cluster: ReadsDocument): UserRow[] {
  return accountsIn(cluster).map(rowOf);
}

/** Throws NAME_TAKEN. */
export async function addUser(credentials: Credentials, deps: UserDeps): Promise<UserRow> {
  refuseExistingUser(deps.cluster, credentials.name);
  dropStaleAccess(deps.cluster, credentials.name);
  return storeAccount(credentials, deps);
}

/** Throws NAME_TAKEN. */
export function refuseExistingUser(cluster: ReadsDocument, name: string): void {
  if (!hasAccount(cluster, name)) return;
  throw new MicrocephError("NAME_TAKEN", `the user ${name} already exists`, {
    hint: `To change the password, run \`microceph user set-password ${name}\`.`,
    data: { name },
  });
}

export function hasAccount(cluster: ReadsDocument, name: string): boolean {
  return accountsIn(cluster).some((one) => one.name === name);
}

/** A share can still name a removed user, if another member granted the access without knowing of the removal. */
export function dropStaleAccess({ document }: UserDeps["cluster"], name: string): void {
  for (const one of sharesWithout(name, document.view().services))
    if (!one.allUsers) shareEntry.put(document, one);
}

/** Throws NOT_FOUND. */
export async function setPassword(credentials: Credentials, deps: UserDeps): Promise<UserRow> {
  accountNamed(deps.cluster, credentials.name);
  return storeAccount(credentials, deps);
}

/** The hash is stored first, so that a gateway finds it as soon as it sees the account. */
async function storeAccount(
  { name, password }: Credentials,
  { cluster, ceph, signal }: UserDeps,
): Promise<UserRow> {
  await ceph.setSecret(passwordKey(name), ntHash(password), { deadlineMs: callTimeoutMs, signal });
  return putAccount(cluster, name);
}

/** Lists a user whose password hash is stored. Throws USAGE if the cluster has too many users. */
export function putAccount(cluster: UserDeps["cluster"], name: string): UserRow {
  const stored = { name, uid: uidFor(name, accountsIn(cluster)), passwordSetAt: new Date().toISOString() };
  accountEntry.put(cluster.document, stored);
  return rowOf(stored);
}

/** The hash is deleted first, so that an interrupted removal still lists the user and can be repeated. Throws NOT_FOUND. */
export async function removeUser(name: string, { cluster, ceph, signal }: UserDeps): Promise<UserRow> {
  const removed = accountNamed(cluster, name);
  // With a pending hash, an interrupted job would add the user again when it resumes.
  for (const key of [pendingPasswordKey(name), passwordKey(name)])
    await ceph.removeSecret(key, { deadlineMs: callTimeoutMs, signal });
  // A later user with this name must not inherit the access. On a share that admits all users, dropping the name lifts a
  // restriction, so that happens only when the account is gone.
  const shares = sharesWithout(name, cluster.document.view().services);
  for (const one of shares) if (!one.allUsers) shareEntry.put(cluster.document, one);
  accountEntry.remove(cluster.document, name);
  for (const one of shares) if (one.allUsers) shareEntry.put(cluster.document, one);
  return rowOf(removed);
}

/** Throws NOT_FOUND. */
export function accountNamed(cluster: ReadsDocument, name: string): Account {
  const found = accountsIn(cluster).find((one) => one.name === name);
  if (found !== undefined) return found;
  throw new MicrocephError("NOT_FOUND", `there is no user ${name}`, {
    hint: `Run \`microceph user list\` to see the users, or \`microceph user add ${name}\` to add this one.`,
    data: { name },
  });
}

function accountsIn(cluster: ReadsDocument): Account[] {
  return accountsOf(cluster.document.view().services);
}

function rowOf({ name, uid, passwordSetAt }: Account): UserRow {
  return { name, uid, password_set_at: passwordSetAt };
}
