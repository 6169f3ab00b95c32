// Who may change a share's files. The web page uses this file too.
import type { ShareSettings } from "./share-schema.ts";

export type Writer = "smb" | "nfs" | "both";
export type Squash = "root" | "all" | "none";
type Writing = Pick<ShareSettings, "writer" | "isMixed" | "squash">;

export function writerOf({ writer, isMixed }: Writing): Writer {
  return isMixed ? "both" : writer;
}

export function canWrite({ writer, isMixed }: Writing, protocol: "smb" | "nfs"): boolean {
  return isMixed === true || writer === protocol;
}

export function squashOf({
  isMixed,
  squash = "root",
}: Omit<Writing, "squash"> & { squash?: Squash }): Squash {
  return isMixed ? "all" : squash;
}

/** False if NFS clients store files under their own user IDs. */
export function hasOneOwner(share: Writing): boolean {
  return share.writer === "smb" || share.squash === "all";
}

/** The defaults are not stored. */
export function withWriter<Settings extends Writing>(
  settings: Settings,
  writer: Writer,
  squash: Squash,
): Settings {
  const result = { ...settings };
  delete result.isMixed;
  delete result.squash;
  if (writer === "both") return { ...result, writer: "smb", isMixed: true };
  return { ...result, writer, ...(squash !== "root" && { squash }) };
}

/** What a change of the writer or of squashing does to the existing files; null if it does nothing to them. */
export function effectOnFiles(
  before: { readonly writer: Writer; readonly squash?: Squash | undefined },
  after: typeof before,
): string | null {
  const keepsOwners = ({ writer, squash }: typeof before): boolean => writer === "nfs" && squash !== "all";
  if (keepsOwners(before) && !keepsOwners(after))
    return "All files get the same owner and lose their modes, and names that SMB cannot show are changed. Programs that rely on them can stop working.";
  return before.writer !== "smb" && after.writer === "smb"
    ? "Names with characters that SMB does not allow, such as a colon, are changed. NFS clients then see the new names."
    : null;
}

export const mixedWritersText =
  "SMB and NFS do not see each other's locks, so never change one file through both at the same time. SMB clients do not cache this share's files, and all NFS clients act as the same user.";

export function isGroup(name: string): boolean {
  return name.startsWith("@");
}

export type Access = "write" | "read";

export interface Lists {
  readonly allUsers: boolean;
  readonly users: readonly string[];
  readonly readOnlyUsers: readonly string[];
  readonly deniedUsers?: readonly string[] | undefined;
}

export interface User {
  readonly name: string;
  readonly groups?: readonly string[] | undefined;
}

/** An empty list is not stored, because the field needs `formatFor.deniedUsers`. */
export function withDeniedUsers<Settings extends Pick<ShareSettings, "deniedUsers">>(
  settings: Settings,
  names: readonly string[],
): Settings {
  const result = { ...settings };
  delete result.deniedUsers;
  return names.length === 0 ? result : { ...result, deniedUsers: [...new Set(names)].sort() };
}

/** A user's own entry decides. Without one, the group with the most rights does, and without a group, `allUsers`. */
export function accessOf(lists: Lists, user: User): Access | null {
  if (lists.deniedUsers?.includes(user.name)) return null;
  if (lists.readOnlyUsers.includes(user.name)) return "read";
  return lists.users.includes(user.name) ? "write" : inheritedAccess(lists, user);
}

/** The access that a user would have without an entry of their own. */
export function inheritedAccess(
  { allUsers, users, readOnlyUsers }: Lists,
  { groups = [] }: User,
): Access | null {
  if (groups.some((group) => users.includes(`@${group}`))) return "write";
  if (groups.some((group) => readOnlyUsers.includes(`@${group}`))) return "read";
  return allUsers ? "write" : null;
}

/** A user who can open a share, or a share that a user can open. */
export interface Grant {
  readonly name: string;
  readonly access: Access;
}

/** Returns a function that lists whom a share admits, in the order of `users`. It checks only those whom the share names. */
export function admittedUsers(users: readonly User[]): (lists: Lists) => Grant[] {
  const positions = new Map<string, number[]>();
  for (const [position, { name, groups = [] }] of users.entries())
    for (const entry of [name, ...groups.map((group) => `@${group}`)])
      positions.set(entry, [...(positions.get(entry) ?? []), position]);
  return (lists) => {
    const named = new Set(
      [...lists.users, ...lists.readOnlyUsers].flatMap((entry) => positions.get(entry) ?? []),
    );
    const candidates = lists.allUsers
      ? users
      : [...named].sort((a, b) => a - b).flatMap((at) => users[at] ?? []);
    return candidates.flatMap((user) => {
      const access = accessOf(lists, user);
      return access === null ? [] : { name: user.name, access };
    });
  };
}

/** What a user can really do by SMB, which also depends on the share's protocols. */
export function smbAccessOf(share: Lists & Writing & Pick<ShareSettings, "smb">, user: User): Access | null {
  const access = share.smb ? accessOf(share, user) : null;
  return access !== null && !canWrite(share, "smb") ? "read" : access;
}

/** A user or share in a list of who can open what. */
export function grantText({ name, access }: Grant): string {
  return access === "read" ? `${name} (read only)` : name;
}
