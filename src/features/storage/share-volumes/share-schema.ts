import { z } from "zod";
import { pendingRule } from "#state/document/grace-period.ts";
import { maxClients } from "./common-clients.ts";
import { clientAddress, fileSystemName, protocol, shareName } from "./names.ts";
import { userName, userOrGroup } from "./user-names.ts";

/** If the list is empty, clients may connect from any address. */
const clientList = z.array(clientAddress).max(maxClients);
/** While NFS is off, its empty list means that the operator has not chosen NFS clients yet. */
const clientLists = z.object({ smb: clientList, nfs: clientList });
export type ClientLists = z.output<typeof clientLists>;

export const storedShareId = z.string().regex(/^[a-z0-9][a-z0-9.-]{0,63}$/);

/** What the operator has chosen for a share. */
export const shareSettings = z.object({
  name: shareName,
  /** Absent if it follows from the name. Read it with `idOfShare`, and write it with `withId`. */
  id: storedShareId.exactOptional(),
  fs: fileSystemName,
  smb: z.boolean(),
  nfs: z.boolean(),
  /** Read the three fields, and write them, with the functions of `rights.ts`. */
  writer: protocol,
  isMixed: z.literal(true).exactOptional(),
  squash: z.enum(["all", "none"]).exactOptional(),
  /** Whether users that no list names, including later ones, may read and write. Empty lists admit nobody. */
  allUsers: z.boolean(),
  users: z.array(userOrGroup).max(500),
  readOnlyUsers: z.array(userOrGroup).max(500),
  /** The users who have no access, whatever their groups and `allUsers` give. Write it with `withDeniedUsers`. */
  deniedUsers: z.array(userName).min(1).max(500).exactOptional(),
  /** Read the two fields with `clientListsOf`, and write them with `withClientLists`. */
  clients: clientList,
  clientsByProtocol: clientLists.exactOptional(),
  quotaBytes: z.int().min(1).nullable(),
  timeMachine: z.boolean(),
  /** The share is or was a user's home folder. Read it with `mayBeHome`. */
  isHome: z.literal(true).exactOptional(),
  /** The owner rewrites much of the share routinely, so it is not checked for mass changes. */
  expectsMassChanges: z.literal(true).exactOptional(),
  /** How long the recycle bin keeps a file. Without this field, the share has no recycle bin. */
  recycleSeconds: z.int().min(1).exactOptional(),
  /** A shorter time, which replaces `recycleSeconds` after a grace period. */
  pendingRecycle: pendingRule(z.int().min(1)).exactOptional(),
});
export type ShareSettings = z.output<typeof shareSettings>;
/** Identifies a share. Never build one from a name alone, because that name may have passed to another share. */
export type ShareRef = Pick<ShareSettings, "name" | "id">;

/** A share as the document stores it. */
export const share = shareSettings.extend({
  /** The directory of the share's subvolume in its file system. */
  path: z.string().regex(/^\/volumes(?:\/\w[\w.-]*)+$/),
  /** RFC 3339. It tells a share from a later one with the same name. */
  createdAt: z.iso.datetime(),
});
export type Share = z.output<typeof share>;

/** How many files and directories a repair has handled. */
export const repairCounts = z.object({ checked: z.int(), repaired: z.int(), renamed: z.int() });
export type RepairCounts = z.output<typeof repairCounts>;
