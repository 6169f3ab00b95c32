import { createHash } from "node:crypto";
import { z } from "zod";
import type { DesiredServices } from "../../control/services/daemon-kind.ts";
import { nfsClient } from "../nfs/names.ts";
import { userName } from "../users/names.ts";
import { fileSystemName, protocol, shareName } from "./names.ts";

/** The number of the user and the group that own all files written through SMB. It lies below the accounts' numbers. */
export const fileOwnerId = 60_600;

export const maxClients = 64;
/** If the list is empty, clients may connect from any address. */
const clientList = z.array(nfsClient).max(maxClients);
/** While NFS is off, its empty list means that the operator has not chosen NFS clients yet. */
const clientLists = z.object({ smb: clientList, nfs: clientList });
export type ClientLists = z.output<typeof clientLists>;

/** What the operator has chosen for a share. */
export const shareSettings = z.object({
  name: shareName,
  fs: fileSystemName,
  smb: z.boolean(),
  nfs: z.boolean(),
  /** The only protocol that may change files. It never changes, because gateways do not apply a change at the same moment. */
  writer: protocol,
  /** Whether users that neither list names may read and write. */
  allUsers: z.boolean(),
  users: z.array(userName).max(500),
  readOnlyUsers: z.array(userName).max(500),
  /** Read the two fields with `clientListsOf`, and write them with `withClientLists`. */
  clients: clientList,
  clientsByProtocol: clientLists.exactOptional(),
  quotaBytes: z.int().min(1).nullable(),
  timeMachine: z.boolean(),
});
export type ShareSettings = z.output<typeof shareSettings>;

/** A share as the document stores it. */
export const share = shareSettings.extend({
  /** The directory of the share's subvolume in its file system. */
  path: z.string().regex(/^\/volumes(?:\/\w[\w.-]*)+$/),
  /** RFC 3339. It tells a share from a later one with the same name. */
  createdAt: z.iso.datetime(),
});
export type Share = z.output<typeof share>;

/**
 * Names a share in the document and its subvolume in CephFS, so it can never change. Names that differ only in case
 * have the same ID, because SMB clients cannot tell them apart.
 */
export function shareId(name: string): string {
  const folded = name.toUpperCase().toLowerCase();
  const plain = folded.replace(/[^a-z0-9-]+/g, "-");
  if (plain === folded && plain.length <= 60) return plain;
  const digest = createHash("sha256").update(folded).digest("hex").slice(0, 16);
  return `${plain.replace(/^-+|-+$/g, "").slice(0, 40) || "share"}.${digest}`;
}

const prefix = "share.";

/** The document key of a share. Each has its own entry, so that two members never overwrite each other's shares. */
export function shareKey(name: string): string {
  return `${prefix}${shareId(name)}`;
}

/** The shares in the document, sorted by name. Entries that cannot be parsed are skipped. */
export function sharesOf(services: DesiredServices): Share[] {
  return Object.entries(services)
    .flatMap(([key, value]): Share[] => {
      const one = key.startsWith(prefix) ? share.safeParse(value).data : undefined;
      return one !== undefined && key === shareKey(one.name) ? [one] : [];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function findShare(services: DesiredServices, name: string): Share | undefined {
  return share.safeParse(services[shareKey(name)]).data;
}

/** The shares that name a user, each without that user. */
export function sharesWithout(user: string, services: DesiredServices): Share[] {
  const others = (names: readonly string[]): string[] => names.filter((name) => name !== user);
  return sharesOf(services)
    .filter(({ users, readOnlyUsers }) => [...users, ...readOnlyUsers].includes(user))
    .map((one) => ({ ...one, users: others(one.users), readOnlyUsers: others(one.readOnlyUsers) }));
}

/** The path at which NFS clients mount a share. */
export function pseudoPathOf({ name }: Pick<Share, "name">): string {
  return `/${name}`;
}
