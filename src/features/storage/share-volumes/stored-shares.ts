import { hash } from "node:crypto";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { withDeniedUsers } from "./rights.ts";
import { shareMerge } from "./share-merge.ts";
import { type Share, share } from "./share-schema.ts";

/** The number of the user and the group that own all files written through SMB. It lies below the accounts' numbers. */
export const fileOwnerId = 60_600;

/**
 * Names a share in the document and its subvolume in CephFS, so it can never change. Names that differ only in case
 * have the same ID, because SMB clients cannot tell them apart.
 */
export function shareId(name: string): string {
  const folded = name.toUpperCase().toLowerCase();
  const plain = folded.replace(/[^a-z0-9-]+/g, "-");
  if (plain === folded && plain.length <= 60) return plain;
  const digest = hash("sha256", folded).slice(0, 16);
  return `${plain.replace(/^-+|-+$/g, "").slice(0, 40) || "share"}.${digest}`;
}

/** Identifies a share's entry and its subvolume. Key everything that belongs to a share by it, and never by the name. */
export function idOfShare({ name }: Pick<Share, "name">): string {
  return shareId(name);
}

export const shareEntry = new EntryKind<Share>({
  key: "share.",
  schema: share,
  merge: shareMerge,
  title: ({ name }) => `the share ${name}`,
  idOf: idOfShare,
});

/** The shares in the document, sorted by name. */
export function sharesOf(services: DesiredServices): Share[] {
  return [...shareEntry.all(services).values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function findShare(services: DesiredServices, name: string): Share | undefined {
  return shareEntry.get(services, shareId(name));
}

/** The shares that name a user, each without that user. */
export function sharesWithout(user: string, services: DesiredServices): Share[] {
  const others = (names: readonly string[]): string[] => names.filter((name) => name !== user);
  return sharesOf(services)
    .filter(({ users, readOnlyUsers, deniedUsers = [] }) =>
      [...users, ...readOnlyUsers, ...deniedUsers].includes(user),
    )
    .map((one) => ({
      ...withDeniedUsers(one, others(one.deniedUsers ?? [])),
      users: others(one.users),
      readOnlyUsers: others(one.readOnlyUsers),
    }));
}

/** The path at which NFS clients mount a share. */
export function pseudoPathOf({ name }: Pick<Share, "name">): string {
  return `/${name}`;
}

/** The subject of the jobs that import into a share. A later share with the same name has another subject. */
export function importSubject({ name, createdAt }: Pick<Share, "name" | "createdAt">): string {
  return `import ${createdAt} ${name}`;
}
