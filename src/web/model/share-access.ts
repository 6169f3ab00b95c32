// Who gets which access to a share, as a form shows and changes it.
import type { ShareRow } from "#features/access/shares/contract.ts";
import { offers } from "#features/access/shares/share-text.ts";
import type { UserRow } from "#features/access/users/contract.ts";
import type { PageInput } from "#features/admin/page-server/page-calls.ts";
import {
  type Access,
  accessOf,
  inheritedAccess,
  isGroup,
  type Lists,
  type User,
} from "#features/storage/share-volumes/rights.ts";

/** `inherit`: the lists do not name the user or group. */
export type Entry = Access | "none" | "inherit";

export const nobody: Lists = { allUsers: false, users: [], readOnlyUsers: [] };

/** Turning SMB on does not keep "all users", so a share without SMB does not have that choice. */
export function listsOf(share: ShareRow): Lists {
  const { all_users: allUsers, users, read_only_users: readOnlyUsers, denied_users: deniedUsers } = share;
  return { allUsers: allUsers && offers(share, "smb"), users, readOnlyUsers, deniedUsers };
}

export function entryOf({ users, readOnlyUsers, deniedUsers }: Lists, name: string): Entry {
  if (deniedUsers?.includes(name)) return "none";
  if (readOnlyUsers.includes(name)) return "read";
  return users.includes(name) ? "write" : "inherit";
}

export function withEntries(lists: Lists, entries: ReadonlyMap<string, Entry>): Lists {
  const listed = (names: readonly string[], entry: Entry): string[] => [
    ...names.filter((name) => !entries.has(name)),
    ...entries.keys().filter((name) => entries.get(name) === entry),
  ];
  return {
    allUsers: lists.allUsers,
    users: listed(lists.users, "write"),
    readOnlyUsers: listed(lists.readOnlyUsers, "read"),
    deniedUsers: listed(lists.deniedUsers ?? [], "none"),
  };
}

/** The lists after the choice between all users and chosen users. The present users keep their access. */
export function withAllUsers(lists: Lists, allUsers: boolean, users: readonly User[]): Lists {
  const changed = { ...lists, allUsers };
  const losing = allUsers ? [] : users.filter((user) => accessOf(changed, user) !== accessOf(lists, user));
  return withEntries(changed, new Map(losing.map(({ name }) => [name, "write"])));
}

/** Before the format for denials, access can still be taken from the users whom nothing else admits. */
export function withoutNeedlessDenials(lists: Lists, users: readonly User[]): Lists {
  const needless = users.filter((user) => inheritedAccess(lists, user) === null).map(({ name }) => name);
  return { ...lists, deniedUsers: lists.deniedUsers?.filter((name) => !needless.includes(name)) };
}

/** The shares that no other user can open, except the user's home folder. */
export function sharesOnlyOf({ name, home, shares = [] }: UserRow, users: readonly UserRow[]): string[] {
  const others = new Set(
    users.flatMap((one) => (one.name === name ? [] : (one.shares ?? []).map((share) => share.name))),
  );
  return shares.map((share) => share.name).filter((share) => share !== home && !others.has(share));
}

const accessLabels = { write: "Read and write", read: "Read only" } as const;

interface AccessChoice {
  readonly value: Entry;
  readonly options: readonly (readonly [Entry, string])[];
}

/** The selected option always names the access that the user really gets. */
export function userChoice(lists: Lists, user: User): AccessChoice {
  const [entry, inherited] = [entryOf(lists, user.name), inheritedAccess(lists, user)];
  const own = [
    ["none", "No access"],
    ["read", accessLabels.read],
    ["write", accessLabels.write],
  ] as const;
  if (inherited === null) return { value: entry === "inherit" ? "none" : entry, options: own };
  const group = user.groups?.find((name) => entryOf(lists, `@${name}`) === inherited);
  const source = group === undefined ? "all users" : `@${group}`;
  return { value: entry, options: [...own, ["inherit", `${accessLabels[inherited]} (${source})`]] };
}

/** A group cannot shut its members out. */
export function groupChoice(lists: Lists, group: string): AccessChoice {
  return {
    value: entryOf(lists, group),
    options: [
      ["inherit", "Gives no access"],
      ["read", accessLabels.read],
      ["write", accessLabels.write],
    ],
  };
}

/** Contains only what differs, so that it does not undo another administrator's change. */
export function accessChange(
  before: Lists,
  after: Lists,
  users: readonly User[],
): Omit<PageInput<"setShare">, "name"> {
  const named = [before, after].flatMap((one) => [
    ...one.users,
    ...one.readOnlyUsers,
    ...(one.deniedUsers ?? []),
  ]);
  const changedTo = (entry: Entry): string[] =>
    [...new Set(named)].filter((name) => entryOf(after, name) === entry && entryOf(before, name) !== entry);
  // The daemon refuses a removal that would leave the user with access, for example through a group that is new.
  const losesAccess = (name: string): boolean =>
    isGroup(name)
      ? !after.allUsers
      : accessOf(after, users.find((one) => one.name === name) ?? { name }) === null;
  const [denied, inheriting] = [changedTo("none"), changedTo("inherit").filter((name) => !losesAccess(name))];
  return {
    ...(after.allUsers !== before.allUsers && { all_users: after.allUsers }),
    add_users: changedTo("write"),
    add_read_only_users: changedTo("read"),
    remove_users: changedTo("inherit").filter(losesAccess),
    ...(denied.length > 0 && { deny_users: denied }),
    ...(inheriting.length > 0 && { inherit_users: inheriting }),
  };
}
