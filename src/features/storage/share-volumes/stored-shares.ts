import { hash } from "node:crypto";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { oncePerVersion } from "#state/document/once-per-version.ts";
import { withDeniedUsers } from "./rights.ts";
import { shareMerge } from "./share-merge.ts";
import { type Share, type ShareRef, share } from "./share-schema.ts";

/** The number of the user and the group that own all files written through SMB. It lies below the accounts' numbers. */
export const fileOwnerId = 60_600;

/**
 * The ID of a share that has stored none. Names that differ only in case give the same result, because SMB clients
 * cannot tell them apart.
 */
export function shareId(name: string): string {
  const folded = name.toUpperCase().toLowerCase();
  const plain = folded.replace(/[^a-z0-9-]+/g, "-");
  if (plain === folded && plain.length <= 60) return plain;
  const digest = hash("sha256", folded).slice(0, 16);
  return `${plain.replace(/^-+|-+$/g, "").slice(0, 40) || "share"}.${digest}`;
}

/** Identifies a share's entry and its subvolume. Key everything that belongs to a share by it, and never by the name. */
export function idOfShare({ id, name }: ShareRef): string {
  return id ?? shareId(name);
}

/** Unlike the ID, this changes when a share is removed and created again. */
export function instanceOfShare(share: ShareRef & { readonly createdAt: string }): string {
  return `${idOfShare(share)}@${share.createdAt}`;
}

export function withId<Named extends ShareRef>(named: Named, id: string): Named {
  const { id: _, ...rest } = named;
  return (id === shareId(named.name) ? rest : { ...rest, id }) as Named;
}

export function withName<Named extends ShareRef>(named: Named, name: string): Named {
  return withId({ ...named, name }, idOfShare(named));
}

export function refOf({ name, id }: ShareRef): ShareRef {
  return id === undefined ? { name } : { name, id };
}

export function isSameName(a: string, b: string): boolean {
  return shareId(a) === shareId(b);
}

/** The first ID for a new share that is not taken. Members that create the same share at once choose the same ID. */
export function freeId(name: string, isTaken: (id: string) => boolean): string {
  for (let number = 1; ; number += 1) {
    const id = number === 1 ? shareId(name) : `${shareId(name)}.${number}`;
    if (!isTaken(id)) return id;
  }
}

export const shareEntry = new EntryKind<Share>({
  key: "share.",
  schema: share,
  merge: shareMerge,
  title: ({ name }) => `the share ${name}`,
  idOf: idOfShare,
});

/** An entry that cannot be parsed counts too. */
export function isIdInUse(services: DesiredServices, id: string): boolean {
  return services[shareEntry.keyOf(id)] != null;
}

/** The share whose ID follows from this name, if it still has the name. */
function originalBearer(services: DesiredServices, name: string): Share | undefined {
  const found = shareEntry.get(services, shareId(name));
  return found?.id === undefined ? found : undefined;
}

/**
 * Two members can give one name to two shares at the same time. The name then stays with its original bearer or with the
 * older share, and the other share gets a number. `wanted` is the name that was stored.
 */
const sharesWithStoredIds = oncePerVersion((services): readonly { share: Share; wanted: string }[] => {
  const stored = [...shareEntry.all(services).values()].filter(({ id }) => id !== undefined);
  stored.sort((a, b) => (`${a.createdAt} ${a.id}` < `${b.createdAt} ${b.id}` ? -1 : 1));
  const bearers = new Map(stored.toReversed().map((one) => [shareId(one.name), one]));
  return stored.map((one) => {
    const isFree = (name: string): boolean =>
      originalBearer(services, name) === undefined && (bearers.get(shareId(name)) ?? one) === one;
    let { name } = one;
    for (let number = 2; !isFree(name); number += 1)
      name = `${one.name.slice(0, 52).replace(/[ \p{Cs}]+$/u, "")} (${number})`;
    bearers.set(shareId(name), one);
    return { share: Object.freeze({ ...one, name }), wanted: one.name };
  });
});

/** The shares that have lost their name to another share. Storing such a share makes its numbered name final. */
export function displacedShares(services: DesiredServices): { share: Share; wanted: string }[] {
  return sharesWithStoredIds(services).filter(({ share, wanted }) => share.name !== wanted);
}

/** The shares in the document, sorted by name. No two have the same name. */
export function sharesOf(services: DesiredServices): Share[] {
  return [
    ...[...shareEntry.all(services).values()].filter(({ id }) => id === undefined),
    ...sharesWithStoredIds(services).map(({ share }) => share),
  ].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The share that has this name now. Work that waits or resumes must use `shareWithId`. */
export function findShare(services: DesiredServices, name: string): Share | undefined {
  return (
    originalBearer(services, name) ??
    sharesWithStoredIds(services).find(({ share }) => isSameName(share.name, name))?.share
  );
}

export function shareWithId(services: DesiredServices, id: string): Share | undefined {
  const found = shareEntry.get(services, id);
  if (found?.id === undefined) return found;
  return sharesWithStoredIds(services).find(({ share }) => share.id === id)?.share;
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
export function importSubject({ name, id, createdAt }: ShareRef & Pick<Share, "createdAt">): string {
  return `import ${createdAt} ${id ?? name}`;
}

/** Whether a job has imported into the share, under any of the share's names. */
export function isImportInto(share: ShareRef & Pick<Share, "createdAt">, subject = ""): boolean {
  const prefix = `import ${share.createdAt} `;
  const rest = subject.slice(prefix.length);
  return subject.startsWith(prefix) && [rest, shareId(rest)].includes(idOfShare(share));
}
