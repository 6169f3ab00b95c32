// The snapshots and backups that must not expire, because many of a share's files were rewritten or deleted after them.
import { z } from "zod";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { type ShareRef, storedShareId } from "./share-schema.ts";
import { idOfShare, shareId, shareWithId } from "./stored-shares.ts";

const holdSchema = z.object({
  /** The name at the time of the hold, or of the share's removal. `withPresentName` updates it. */
  share: z.string(),
  /** The share's ID. It is omitted if the ID can be derived from the name in `share`. */
  shareId: storedShareId.exactOptional(),
  /** The share's directory, which distinguishes the share from a later share with the same name. */
  path: z.string(),
  /** When the files were last known to be intact. */
  before: z.iso.datetime(),
  snapshot: z.string().nullable(),
  /** The other snapshots that may be the newest one without the change. */
  alsoHeld: z.array(z.string()).exactOptional(),
  /** The file system that has the snapshot, if the share has no policy of its own. */
  fs: z.string().exactOptional(),
});
export type ChangeHold = z.output<typeof holdSchema>;

/** Estimates from a sample. The folder is empty if the files were all over the share. */
const lossSchema = z.object({ folder: z.string(), files: z.number(), bytes: z.number() });
export type Loss = z.output<typeof lossSchema>;

/** Earlier versions record only share-wide changes, and none of the optional fields. */
export const changeSchema = holdSchema.extend({
  isHeld: z.boolean(),
  isShareWide: z.boolean().default(true),
  losses: z.array(lossSchema).default([]),
  /** When a part of the change was last detected. */
  seenAt: z.iso.datetime().exactOptional(),
  /** When a restore brought the good files back. */
  restoredAt: z.iso.datetime().exactOptional(),
  /** Whether that restore went to another share or directory, and so left the changed files in place. */
  isRestoredElsewhere: z.boolean().exactOptional(),
  /** Set if no change was detected, but the share was removed while it had a provisional hold for this reason. */
  removedWhile: z.enum(["changing", "unchecked"]).exactOptional(),
});

/** The SMB users who deleted or renamed the most files during a mass change. */
const changedBy = z.object({
  actors: z.array(
    z.object({
      user: z.string(),
      computer: z.string(),
      address: z.string(),
      count: z.number(),
      first: z.iso.datetime(),
      last: z.iso.datetime(),
    }),
  ),
  hasGap: z.boolean(),
});
export type ChangedBy = z.output<typeof changedBy>;

const storedChange = changeSchema.extend({ changedBy: changedBy.exactOptional() });
export type MassChange = z.output<typeof storedChange>;

/** Each detection has its own entry, so that a member with an outdated document cannot overwrite an earlier one. */
export const massChangeEntry = new EntryKind<MassChange>({
  key: "mass-change.",
  schema: storedChange,
  merge: "observed",
});

const provisionalSchema = holdSchema.extend({
  failure: z.object({ since: z.number(), reason: z.string(), isLasting: z.boolean() }).nullable(),
});
export type ProvisionalHold = z.output<typeof provisionalSchema>;

/** By the share's ID: a hold that lasts only while a mass change may be under way, or while the checks fail. */
export const provisionalHoldEntry = new EntryKind<ProvisionalHold>({
  key: "provisional-hold.",
  schema: provisionalSchema,
  merge: "observed",
});

export function heldShareId(hold: Pick<ChangeHold, "share" | "shareId">): string {
  return hold.shareId ?? shareId(hold.share);
}

/** False if the share was removed, or was created again with other files. */
export function isOfPresentShare(services: DesiredServices, hold: ChangeHold): boolean {
  return shareWithId(services, heldShareId(hold))?.path === hold.path;
}

export function withPresentName<Hold extends ChangeHold>(services: DesiredServices, hold: Hold): Hold {
  const share = shareWithId(services, heldShareId(hold));
  if (share?.path !== hold.path || share.name === hold.share) return hold;
  return { ...hold, share: share.name, shareId: idOfShare(share) };
}

/** A removed share leaves its files and snapshots. If they are deleted, the hold forgets its snapshot. */
export function isOfKeptFiles(services: DesiredServices, hold: ChangeHold): boolean {
  return shareWithId(services, heldShareId(hold)) === undefined || isOfPresentShare(services, hold);
}

export function provisionalHolds(services: DesiredServices): ProvisionalHold[] {
  return [...provisionalHoldEntry.all(services).values()]
    .filter((one) => isOfPresentShare(services, one))
    .map((one) => withPresentName(services, one));
}

/** These holds outlive their share, because the owner may delete the share in order to restore it. Backups store them, without the users. */
export function heldChanges(services: DesiredServices): MassChange[] {
  return [...massChangeEntry.all(services).values()].flatMap(({ changedBy: _, ...change }) =>
    change.isHeld ? withPresentName(services, change) : [],
  );
}

function changeHolds(services: DesiredServices): ChangeHold[] {
  return [...heldChanges(services), ...provisionalHolds(services)];
}

export function heldSnapshots(
  services: DesiredServices,
  target: { readonly kind: string } & ShareRef,
): string[] {
  const { kind, name } = target;
  const isOfTarget = (hold: ChangeHold): boolean =>
    hold.fs === undefined
      ? kind === "share" && heldShareId(hold) === idOfShare(target) && isOfKeptFiles(services, hold)
      : kind === "fs" && hold.fs === name;
  return changeHolds(services)
    .filter(isOfTarget)
    .flatMap(({ snapshot, alsoHeld = [] }) => alsoHeld.concat(snapshot ?? []));
}

/** A share's own snapshots are deleted with its files, but the file system's snapshots remain. */
export function hasSnapshot(services: DesiredServices, hold: ChangeHold): boolean {
  return hold.snapshot !== null && (hold.fs !== undefined || isOfKeptFiles(services, hold));
}

export function sharesWithHeldSnapshots(services: DesiredServices): string[] {
  const holds = changeHolds(services).filter((hold) => hasSnapshot(services, hold));
  return [...new Set(holds.map(({ share }) => share))].sort();
}

export function backupHold(hold: ChangeHold): { source: string; before: string; shareId?: string } {
  const { share, before, shareId: id } = hold;
  return { source: `share:${share}`, before, ...(id !== undefined && { shareId: id }) };
}

export function backupHolds(services: DesiredServices): ReturnType<typeof backupHold>[] {
  return changeHolds(services).map(backupHold);
}
