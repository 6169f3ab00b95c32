import { formatBytes } from "#ids/byte-size.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { mergeRules } from "#state/document/grace-period.ts";
import { type ConcurrentEdit, type Fields, type MergeRule, rivalsFor } from "#state/document/merge-rule.ts";
import { binLifetimeOf, withBinLifetime } from "./bin-lifetime.ts";
import { clientListsOf, withClientLists } from "./client-lists.ts";
import { clientsText, commonClients } from "./common-clients.ts";
import {
  isGroup,
  type Squash,
  squashOf,
  type Writer,
  withDeniedUsers,
  withWriter,
  writerOf,
} from "./rights.ts";
import type { Share } from "./share-schema.ts";

const clientFields = { smb: "SMB clients", nfs: "NFS clients" } as const;
const userPrefix = "access of ";
const [none, read, write] = [0, 1, 2];

/** Each user's access and each protocol's client list is a field. Of two edits of a field, the narrower one wins. */
export const shareMerge: MergeRule<Share> = {
  split: (share) => {
    const { name, fs, path, createdAt, users, readOnlyUsers, clients, clientsByProtocol, ...rest } = share;
    const { writer, isMixed, squash, deniedUsers = [], id, ...others } = rest;
    const lists = clientListsOf(share);
    return {
      ...others,
      directory: { name, fs, path, createdAt, ...(id !== undefined && { id }) },
      writing: { writer: writerOf(share), squash: squashOf(share) },
      [clientFields.smb]: lists.smb.toSorted(),
      [clientFields.nfs]: lists.nfs.toSorted(),
      ...Object.fromEntries(users.map((user) => [userPrefix + user, "write"])),
      ...Object.fromEntries(readOnlyUsers.map((user) => [userPrefix + user, "read"])),
      ...Object.fromEntries(deniedUsers.map((user) => [userPrefix + user, "denied"])),
    };
  },
  join: (fields) => {
    const { directory, writing, [clientFields.smb]: smb, [clientFields.nfs]: nfs, ...others } = fields;
    const share = {
      ...Object.fromEntries(Object.entries(others).filter(([field]) => !field.startsWith(userPrefix))),
      ...(directory as object),
      users: usersWith("write", fields),
      readOnlyUsers: usersWith("read", fields),
    } as Share;
    const { writer, squash } = writing as { writer: Writer; squash: Squash };
    const restricted = withDeniedUsers(withWriter(share, writer, squash), usersWith("denied", fields));
    return withClientLists(restricted, { smb: smb as string[], nfs: nfs as string[] });
  },
  explain,
  restrict: (merged, edits) => {
    const isOn = (protocol: "smb" | "nfs"): boolean =>
      rivalsFor(protocol, merged, edits).every((one) => one[protocol]);
    // Whoever has turned a protocol on has done so for the clients that the list had then.
    const clientsOf = (protocol: "smb" | "nfs"): string[] =>
      edits
        .filter(
          ({ value, changed }) =>
            changed.includes(clientFields[protocol]) || (changed.includes(protocol) && value[protocol]),
        )
        .map(({ value }) => clientListsOf(value)[protocol])
        .reduce(commonClients, clientListsOf(merged)[protocol]);
    const denied = deniedInAny(merged, edits);
    const share = {
      ...withDeniedUsers(withLongestBin(merged, edits), denied),
      smb: isOn("smb"),
      nfs: isOn("nfs"),
      ...commonUsers(merged, edits, denied),
    };
    // NFS has no passwords, and whoever has admitted its clients has done so for the rights that they had then.
    const [narrowest = merged] = ["writing", "nfs", clientFields.nfs]
      .flatMap((field) => rivalsFor(field, merged, edits))
      .sort((a, b) => nfsRights(a) - nfsRights(b));
    return withClientLists(withWriter(share, writerOf(narrowest), squashOf(narrowest)), {
      smb: clientsOf("smb"),
      nfs: clientsOf("nfs"),
    });
  },
};

function withLongestBin(merged: Share, edits: readonly ConcurrentEdit<Share>[]): Share {
  const [first = binLifetimeOf(merged), ...others] = rivalsFor(
    ["recycleSeconds", "pendingRecycle"],
    merged,
    edits,
  )
    .filter(({ recycleSeconds }) => recycleSeconds !== undefined)
    .map(binLifetimeOf);
  return withBinLifetime(
    merged,
    others.reduce((a, b) => mergeRules(a, b, Math.max), first),
  );
}

/** A number that grows with what NFS clients may do. Of two shares that they can write, the one that SMB cannot write is narrower. */
function nfsRights(share: Share): number {
  return (
    3 * ["smb", "nfs", "both"].indexOf(writerOf(share)) + ["root", "all", "none"].indexOf(squashOf(share))
  );
}

export function isUserField(field: string): boolean {
  return field.startsWith(userPrefix);
}

function explain(
  field: string,
  wanted: Json | undefined,
  inEffect: Json | undefined,
): string | null | undefined {
  const both = (text: (value: Json | undefined) => string): string =>
    `${text(inEffect)} instead of ${text(wanted)}`;
  if (isUserField(field))
    return `${both((level) => `${level ?? "no"} access`)} for ${field.slice(userPrefix.length)}`;
  if (field === clientFields.smb || field === clientFields.nfs)
    return `${field}: ${both((list) => clientsText(list as string[]))}`;
  if (field === "quotaBytes")
    return both((bytes) => (bytes ? `a quota of ${formatBytes(Number(bytes))}` : "no quota"));
  if (field === "allUsers")
    return both((all) => (all ? "access for all users" : "access for the listed users"));
  if (field === "writing")
    return both((writing) => {
      const { writer, squash } = fieldsOf(writing ?? null);
      return `--writer ${writer} --squash ${squash}`;
    });
  if (field !== "directory") return undefined;
  // Two members have created or renamed the same share.
  const [ours, theirs] = [wanted, inEffect].map((directory) => fieldsOf(directory ?? null));
  if (ours?.path === theirs?.path && ours?.fs === theirs?.fs)
    return ours?.name === theirs?.name ? null : `the name ${theirs?.name} instead of ${ours?.name}`;
  return `the directory ${theirs?.path} of the file system ${theirs?.fs}`;
}

/** Whoever has admitted a group or all users has relied on the denials that the share had then. */
function deniedInAny(merged: Share, edits: readonly ConcurrentEdit<Share>[]): string[] {
  const hasOwnGrant = (user: string): boolean => [...merged.users, ...merged.readOnlyUsers].includes(user);
  const concerns = (user: string, field: string): boolean =>
    field === userPrefix + user ||
    field === "allUsers" ||
    (field.startsWith(`${userPrefix}@`) && !hasOwnGrant(user));
  return [
    ...(merged.deniedUsers ?? []),
    ...edits.flatMap(({ value: { deniedUsers = [] }, changed }) =>
      deniedUsers.filter((user) => changed.some((field) => concerns(user, field))),
    ),
  ];
}

/** A change of `allUsers` concerns every user, and a share that admits all users excludes only those that it denies. */
function commonUsers(
  merged: Share,
  edits: readonly ConcurrentEdit<Share>[],
  denied: readonly string[],
): Pick<Share, "allUsers" | "users" | "readOnlyUsers"> {
  const named = edits.flatMap(({ value, changed }) => [
    ...value.users,
    ...value.readOnlyUsers,
    ...changed.flatMap((field) => (field.startsWith(userPrefix) ? field.slice(userPrefix.length) : [])),
  ]);
  const access = [...new Set(named).difference(new Set(denied))].sort().map((user) => {
    const concerned = edits.filter(
      ({ changed }) => changed.includes(userPrefix + user) || changed.includes("allUsers"),
    );
    const levels = [merged, ...concerned.map(({ value }) => value)].map((share) => accessOf(share, user));
    const level = Math.min(...levels);
    // Without an entry, the user could write as a member of a group.
    const mustStayListed = level === none && levels.includes(read) && merged.users.some(isGroup);
    return { user, level: mustStayListed ? read : level };
  });
  const allUsers =
    rivalsFor("allUsers", merged, edits).every((one) => one.allUsers) &&
    access.every(({ level }) => level > none);
  const usersAt = (wanted: number): string[] =>
    access.flatMap(({ user, level }) => (level === wanted ? user : []));
  return {
    allUsers,
    users: usersAt(write).filter((user) => !allUsers || merged.users.includes(user)),
    readOnlyUsers: usersAt(read),
  };
}

function accessOf({ allUsers, users, readOnlyUsers }: Share, user: string): number {
  if (readOnlyUsers.includes(user)) return read;
  return allUsers || users.includes(user) ? write : none;
}

function usersWith(access: "read" | "write" | "denied", fields: Fields): string[] {
  return Object.keys(fields).flatMap((field) =>
    field.startsWith(userPrefix) && fields[field] === access ? field.slice(userPrefix.length) : [],
  );
}
