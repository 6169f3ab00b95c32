import { timingSafeEqual } from "node:crypto";
import type { CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { accessOf, admittedUsers, smbAccessOf } from "#features/storage/share-volumes/rights.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import {
  findShare,
  shareEntry,
  sharesOf,
  sharesWithout,
} from "#features/storage/share-volumes/stored-shares.ts";
import { inTerminal, mayRun, mention, overview, say, toSee, withCommand, worded } from "#health/text.ts";
import type { ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import {
  type Account,
  accountEntry,
  accountsOf,
  ownPasswordKey,
  passwordKey,
  pendingPasswordKey,
  uidFor,
  withGroups,
  withOwnersPassword,
} from "./accounts.ts";
import type { UserRow } from "./contract.ts";
import { homeOf, mayBeHome, wasHomeOf } from "./homes.ts";
import { ntHash } from "./nt-hash.ts";
import { confirmWrite, readStoredPassword, storeOwnPassword } from "./passwords.ts";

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
  const accounts = accountsIn(cluster);
  const admittedBy = admittedUsers(accounts);
  const admitting = new Map<string, Share[]>();
  for (const share of sharesIn(cluster))
    for (const { name } of admittedBy(share)) admitting.getOrInsert(name, []).push(share);
  return accounts.map((one) => rowOf(one, admitting.get(one.name) ?? []));
}

/** Throws NOT_FOUND. */
export function userNamed(cluster: ReadsDocument, name: string): UserRow {
  return rowOf(accountNamed(cluster, name), sharesIn(cluster));
}

/** The shares that the owner may want to give a user. Home folders are private, so they are not offered. */
export function otherShares(cluster: ReadsDocument, user: UserRow): string[] {
  const { services } = cluster.document.view();
  const accounts = accountsOf(services);
  return sharesIn(cluster)
    .filter((share) => share.smb && accessOf(share, user) === null && !mayBeHome(share, services, accounts))
    .map(({ name }) => name);
}

/** The hash is stored first, so that a gateway finds it as soon as it sees the account. Throws NAME_TAKEN, USAGE. */
export async function addUser(
  { name, password, groups }: Credentials & { readonly groups?: readonly string[] },
  { cluster, ceph, signal }: UserDeps,
): Promise<UserRow> {
  refuseExistingUser(cluster, name);
  // A cluster that has too many users refuses before a hash is stored.
  uidFor(name, accountsIn(cluster));
  dropStaleAccess(cluster, name, groups);
  await ceph.setSecret(passwordKey(name), ntHash(password), { deadlineMs: callTimeoutMs, signal });
  return putAccount(cluster, name, groups);
}

/** Throws NOT_FOUND, USAGE. */
export function changeGroups(
  cluster: UserDeps["cluster"],
  name: string,
  added: readonly string[],
  removed: readonly string[],
): UserRow {
  const before = accountNamed(cluster, name);
  const repeated = added.find((group) => removed.includes(group));
  if (repeated !== undefined)
    throw new MicrocephError(
      "USAGE",
      `the group ${repeated} appears in two options that contradict each other`,
    );
  // A misspelt name would otherwise look as if the user had left the group.
  for (const group of removed) requireGroup(cluster, group);
  const kept = (before.groups ?? []).filter((group) => !removed.includes(group));
  const stored = withGroups(before, [...kept, ...added]);
  accountEntry.put(cluster.document, stored);
  return rowOf(stored, sharesIn(cluster));
}

/** Throws NOT_FOUND unless a user or a share names the group. */
export function requireGroup(cluster: ReadsDocument, group: string): void {
  const hasMembers = accountsIn(cluster).some(({ groups }) => groups?.includes(group));
  if (hasMembers || sharesWithout(`@${group}`, cluster.document.view().services).length > 0) return;
  throw new MicrocephError("NOT_FOUND", `there is no group ${group}`, {
    hint: say`${toSee("the groups", "open", { words: ["user", "list"] })}. To create this one, give it a member${withCommand("open", { words: ["user", "set", "NAME", "--group", group] })}`,
    data: { name: group },
  });
}

/**
 * Sets a new password for a user who knows the current one. Throws PASSWORD_WRONG, also if there is no such user, or if
 * the owner has set a password meanwhile.
 */
export async function changeOwnPassword(
  { name, password, current_password: current }: Credentials & { readonly current_password: string },
  { cluster, ceph, signal }: UserDeps & { readonly ceph: Pick<CephCommands, "secrets"> },
): Promise<UserRow> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const wrong = new MicrocephError("PASSWORD_WRONG", "the user name or the current password is wrong");
  const find = (): Account | undefined => findAccount(cluster, name);
  const before = find();
  // An unknown name is looked up too, so that the time of the answer does not reveal which users exist.
  const { hash, generation } = await readStoredPassword(ceph, before ?? { name, passwordSetAt: "" }, call);
  // An interrupted change may have stored the new password without notifying the gateway. Repeating it completes it.
  const isRight = [current, password]
    .map((one) => Buffer.from(ntHash(one)))
    .some((given) => hash?.length === given.length && timingSafeEqual(Buffer.from(hash), given));
  if (!isRight || before === undefined) throw wrong;
  const write = storeOwnPassword(ceph, name, { hash: ntHash(password), generation }, call);
  await confirmWrite(write, name, "Repeat the change with the same two passwords until it succeeds.");
  const account = find();
  if (account === undefined) await ceph.removeSecret(ownPasswordKey(name), call);
  if (account?.passwordSetAt !== before.passwordSetAt) throw wrong;
  const changed = { ...account, passwordChangedAt: new Date().toISOString() };
  accountEntry.put(cluster.document, changed);
  return rowOf(changed, sharesIn(cluster));
}

/** Throws NAME_TAKEN. */
export function refuseExistingUser(cluster: ReadsDocument, name: string, field = "name"): void {
  if (!hasAccount(cluster, name)) return;
  throw new MicrocephError("NAME_TAKEN", `the user ${name} already exists`, {
    hint: say`choose another name. To give that user a new password, ${mayRun("setPassword", { name })}`,
    field,
    data: { name },
  });
}

export function hasAccount(cluster: ReadsDocument, name: string): boolean {
  return findAccount(cluster, name) !== undefined;
}

/** A share can still name a removed user, if another member granted the access without knowing of the removal. */
export function dropStaleAccess(
  { document }: UserDeps["cluster"],
  name: string,
  groups?: readonly string[],
): void {
  const { services } = document.view();
  for (const one of sharesWithout(name, services)) {
    // A restriction is kept, because the share may have been restored before its users are added again.
    const { deniedUsers, readOnlyUsers } = findShare(services, one.name) ?? one;
    const isRestriction =
      deniedUsers?.includes(name) ||
      (readOnlyUsers.includes(name) && accessOf(one, { name, groups }) === "write");
    if (!isRestriction) shareEntry.put(document, one);
  }
}

/** Throws NOT_FOUND, PASSWORD_UNCONFIRMED. */
export async function setPassword(
  { name, password }: Credentials,
  { cluster, ceph, signal }: UserDeps,
): Promise<UserRow> {
  const call = { deadlineMs: callTimeoutMs, signal };
  accountNamed(cluster, name);
  const hint = say`repeat ${worded(mention("setPassword", { name }), say`the change`)} until it succeeds. ${overview} shows why {Ceph|the cluster} does not answer`;
  await confirmWrite(ceph.setSecret(passwordKey(name), ntHash(password), call), name, hint);
  // The user may have been removed meanwhile, and must not return.
  if (!hasAccount(cluster, name)) await ceph.removeSecret(passwordKey(name), call);
  accountNamed(cluster, name);
  return putAccount(cluster, name);
}

/** Lists a user whose password hash is stored. Throws USAGE if the cluster has too many users. */
export function putAccount(cluster: UserDeps["cluster"], name: string, groups?: readonly string[]): UserRow {
  const accounts = accountsIn(cluster);
  const before = accounts.find((one) => one.name === name);
  const now = new Date().toISOString();
  const changed = {
    ...(before === undefined ? { createdAt: now } : withOwnersPassword(before)),
    name,
    uid: uidFor(name, accounts),
    passwordSetAt: now,
  };
  const stored = withGroups(changed, groups ?? before?.groups ?? []);
  accountEntry.put(cluster.document, stored);
  return rowOf(stored, sharesIn(cluster));
}

/** The hash is deleted first, so that an interrupted removal still lists the user and can be repeated. Throws NOT_FOUND. */
export async function removeUser(name: string, { cluster, ceph, signal }: UserDeps): Promise<UserRow> {
  const removed = accountNamed(cluster, name);
  // With a pending hash, an interrupted job would add the user again when it resumes.
  for (const key of [pendingPasswordKey(name), passwordKey(name), ownPasswordKey(name)])
    await ceph.removeSecret(key, { deadlineMs: callTimeoutMs, signal });
  const home = homeOf(removed, sharesIn(cluster));
  // Without the account, only this mark identifies a home folder that version 0.4.0 created, or that was taken over.
  const unmarked = sharesIn(cluster).find((one) => wasHomeOf(removed, one) && !one.isHome);
  if (unmarked !== undefined) shareEntry.put(cluster.document, { ...unmarked, isHome: true });
  // A later user with this name must not inherit the access. On a share that admits all users or one of the
  // user's groups, dropping the name can lift a restriction, so that happens only when the account is gone.
  const shares = sharesWithout(name, cluster.document.view().services);
  const stillAdmits = (share: (typeof shares)[number]): boolean => accessOf(share, removed) !== null;
  for (const one of shares) if (!stillAdmits(one)) shareEntry.put(cluster.document, one);
  accountEntry.remove(cluster.document, name);
  for (const one of shares) if (stillAdmits(one)) shareEntry.put(cluster.document, one);
  return { ...rowOf(removed, []), ...(home && { home }) };
}

/** Throws NOT_FOUND. */
export function accountNamed(cluster: ReadsDocument, name: string): Account {
  const found = findAccount(cluster, name);
  if (found !== undefined) return found;
  throw new MicrocephError("NOT_FOUND", `there is no user ${name}`, {
    hint: say`${toSee("the users", "open", { words: ["user", "list"] })}${inTerminal(say`, or ${mention("open", { words: ["user", "add", name] })} to add this one`)}`,
    data: { name },
  });
}

function findAccount(cluster: ReadsDocument, name: string): Account | undefined {
  return accountEntry.get(cluster.document.view().services, name);
}

function accountsIn(cluster: ReadsDocument): Account[] {
  return accountsOf(cluster.document.view().services);
}

function sharesIn(cluster: ReadsDocument): Share[] {
  return sharesOf(cluster.document.view().services);
}

function rowOf(account: Account, shares: readonly Share[]): UserRow {
  const { name, uid, passwordSetAt, groups } = withOwnersPassword(account);
  const home = homeOf(account, shares);
  return {
    name,
    uid,
    password_set_at: passwordSetAt,
    ...(groups && { groups }),
    ...(home && { home }),
    shares: shares.flatMap((share) => {
      const access = smbAccessOf(share, account);
      return access === null ? [] : { name: share.name, access };
    }),
  };
}
