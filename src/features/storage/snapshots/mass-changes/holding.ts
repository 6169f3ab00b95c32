// Places and releases the holds of `change-holds.ts`.

import { isDeepStrictEqual } from "node:util";
import { MicrocephError } from "#errors/microceph-error.ts";
import {
  type ChangedBy,
  type ChangeHold,
  heldShareId,
  isOfKeptFiles,
  type MassChange,
  massChangeEntry,
  type ProvisionalHold,
  provisionalHoldEntry,
  provisionalHolds,
  withPresentName,
} from "#features/storage/share-volumes/change-holds.ts";
import type { Extent } from "#features/storage/share-volumes/change-record.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare, isSameName } from "#features/storage/share-volumes/stored-shares.ts";
import { checkOverview, say } from "#health/text.ts";
import type { ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import type { EntryKind } from "#state/document/entry-kind.ts";
import { dayMs, hourMs } from "../scheduling/periods.ts";
import { scheduledTime } from "../scheduling/retention.ts";
import { type Target, targetTitle } from "../target.ts";
import { type Change, isWithin, longestPauseMs, outermost } from "./trend.ts";

type Writer = Pick<WritesDocument, "document">;

const mostHolds = 2;
const mostLosses = 10;
/** An incident is raised when a share's checks have failed for this long. */
const patienceMs = 3 * hourMs;

/** If no scheduled snapshot is old enough, the oldest one has the most intact files. */
export function holdAt(
  intactAt: number,
  { name, id, path }: Share,
  owner: Target,
  snapshots: readonly string[],
): ChangeHold {
  const scheduled = snapshots.filter((one) => scheduledTime(one) !== undefined).sort();
  const snapshot = scheduled.findLast((one) => (scheduledTime(one) ?? 0) <= intactAt) ?? scheduled[0] ?? null;
  return {
    share: name,
    ...(id !== undefined && { shareId: id }),
    path,
    before: new Date(intactAt).toISOString(),
    snapshot,
    ...(owner.kind === "fs" && { fs: owner.name }),
  };
}

/** The detected changes of a share's present files, with the IDs of their entries. */
export function changesOf(
  { document }: ReadsDocument,
  { path }: Pick<Share, "path">,
): [string, MassChange][] {
  return [...massChangeEntry.all(document.view().services)].filter(
    ([, change]) => change.path === path && change.removedWhile === undefined,
  );
}

/** The reported change that a new finding belongs to. An attack that moves from folder to folder is one change. */
export function continuedChange(
  cluster: ReadsDocument,
  share: Pick<Share, "path">,
  { intactAt, isShareWide }: Change,
): [string, MassChange] | undefined {
  return changesOf(cluster, share).find(
    ([, { before, seenAt = before, restoredAt }]) =>
      restoredAt === undefined && intactAt < Date.parse(seenAt) + (isShareWide ? 0 : longestPauseMs),
  );
}

/** Where and since when files were changed, including the reported change that this one continues. */
export function extentOf(cluster: ReadsDocument, hold: ChangeHold, found: Change): Extent {
  const earlier = continuedChange(cluster, hold, found)?.[1];
  return {
    share: hold.path,
    folders: [...found.losses, ...(earlier?.losses ?? [])].map(({ folder }) => folder),
    since: Math.min(Date.parse(hold.before), Date.parse((earlier ?? hold).before)) / 1000,
  };
}

/** Idempotent. Beyond the limit of holds, one change a day is reported, in place of the previous such change. */
export function recordChange(
  cluster: Writer,
  hold: ChangeHold,
  found: Change,
  now: number,
  changedBy?: ChangedBy,
): void {
  const time = Date.parse(hold.before);
  const [continuedId, earlier] = continuedChange(cluster, hold, found) ?? [];
  const details = {
    isShareWide: found.isShareWide || earlier?.isShareWide === true,
    losses: outermost([...found.losses, ...(earlier?.losses ?? [])]).slice(0, mostLosses),
    seenAt: new Date(now).toISOString(),
    ...(changedBy && (changedBy.actors.length > 0 || !earlier?.changedBy) && { changedBy }),
  };
  if (earlier !== undefined) {
    const oldest = time < Date.parse(earlier.before) ? hold : {};
    massChangeEntry.put(cluster.document, { ...earlier, ...oldest, ...details }, continuedId);
    return;
  }
  const known = changesOf(cluster, hold);
  if (known.some(([, { before, isHeld }]) => Math.abs(time - Date.parse(before)) <= (isHeld ? 0 : dayMs)))
    return;
  for (const [id, { isHeld }] of known) if (!isHeld) massChangeEntry.remove(cluster.document, id);
  const change = { ...hold, ...details, isHeld: known.length < mostHolds };
  massChangeEntry.put(cluster.document, change, `${heldShareId(hold)}.${time.toString(36)}`);
}

/** The time of a snapshot for `recordRestore`. A manual snapshot has one only if a hold advises that snapshot. */
export function intactTimeOf(
  cluster: ReadsDocument,
  share: Pick<Share, "path">,
  snapshot: string,
): number | undefined {
  const advising = changesOf(cluster, share).find(([, change]) => change.snapshot === snapshot)?.[1];
  return scheduledTime(snapshot) ?? (advising && Date.parse(advising.before));
}

/** Records that a path of a share was restored to its state at `takenAt`. The holds stay until the owner releases them. */
export function recordRestore(
  cluster: Writer,
  share: Pick<Share, "path">,
  { path, takenAt, now }: { readonly path: string; readonly takenAt: number; readonly now: number },
  isRestoredElsewhere = false,
): void {
  const restore = { restoredAt: new Date(now).toISOString(), isRestoredElsewhere };
  for (const [id, change] of changesOf(cluster, share)) {
    const isCovered =
      path === "" ||
      (change.losses.length > 0 && change.losses.every(({ folder }) => isWithin(path, folder)));
    const isDamaged = change.restoredAt === undefined || change.isRestoredElsewhere === true;
    if (isCovered && takenAt <= Date.parse(change.before) && isDamaged)
      massChangeEntry.put(cluster.document, { ...change, ...restore }, id);
  }
}

export function holdProvisionally({ document }: Writer, shareId: string, hold: ProvisionalHold | null): void {
  if (!isDeepStrictEqual(provisionalHoldEntry.get(document.view().services, shareId) ?? null, hold))
    provisionalHoldEntry.put(document, hold, shareId);
}

/** An existing provisional hold is older than `hold`, and therefore stays. */
export function recordFailure(cluster: Writer, hold: ChangeHold, reason: string, now: number): void {
  const known = provisionalHolds(cluster.document.view().services).find(({ path }) => path === hold.path);
  const since = known?.failure?.since ?? now;
  const failure = { since, reason: reason.slice(0, 300), isLasting: now - since >= patienceMs };
  holdProvisionally(cluster, heldShareId(hold), { ...(known ?? hold), failure });
}

/** Call this before a share's entry is removed, after which no check can end its provisional hold. Idempotent. */
export function keepProvisionalHold(cluster: Writer, share: Share): void {
  const provisional = provisionalHoldEntry.get(cluster.document.view().services, idOfShare(share));
  if (provisional?.path !== share.path) return;
  const { failure, ...hold } = provisional;
  const removedWhile = failure === null ? "changing" : "unchecked";
  const id = `${idOfShare(share)}.${Date.parse(hold.before).toString(36)}.removed`;
  const change: MassChange = { ...hold, isHeld: true, isShareWide: false, losses: [], removedWhile };
  massChangeEntry.put(cluster.document, change, id);
  holdProvisionally(cluster, idOfShare(share), null);
}

/** Call this before a share's entry is removed, after which only the holds themselves have the name. */
export function storeNamesInHolds({ document }: Writer): void {
  const { services } = document.view();
  for (const [id, change] of massChangeEntry.all(services)) {
    const named = withPresentName(services, change);
    if (named !== change) massChangeEntry.put(document, named, id);
  }
}

function entriesOn(
  { document }: ReadsDocument,
  target: Target,
  isOfShare = (hold: ChangeHold): boolean => heldShareId(hold) === idOfShare(target),
): { kind: EntryKind<ChangeHold>; id: string; hold: ChangeHold }[] {
  const kinds: EntryKind<ChangeHold>[] =
    target.kind !== "image" ? [massChangeEntry, provisionalHoldEntry] : [];
  return kinds
    .flatMap((kind) => [...kind.all(document.view().services)].map(([id, hold]) => ({ kind, id, hold })))
    .filter(({ hold }) => (target.kind === "fs" ? hold.fs === target.name : isOfShare(hold)));
}

/** Call this after a snapshot was removed, or without a name after all were. The backups stay held. */
export function forgetHeldSnapshot(cluster: Writer, target: Target, snapshot?: string): void {
  const remains = (name: string | null): boolean => snapshot !== undefined && name !== snapshot;
  for (const { kind, id, hold } of entriesOn(cluster, target)) {
    if (target.kind !== "fs" && hold.fs !== undefined) continue;
    const { snapshot: named, alsoHeld = [] } = hold;
    const rest = { snapshot: remains(named) ? named : null, alsoHeld: alsoHeld.filter(remains) };
    if (![named, ...alsoHeld].every(remains)) kind.put(cluster.document, { ...hold, ...rest }, id);
  }
}

/**
 * With `isOfRemoved`, only the holds of `keepProvisionalHold` are released. Without it, such a hold stays if a share with
 * other files has taken the name. Throws NOT_FOUND, DATA_LOSS_UNCONFIRMED.
 */
export function releaseHolds(cluster: Writer, target: Target, confirmed: boolean, isOfRemoved = false): void {
  const { services } = cluster.document.view();
  // The owner names a hold as its incident does, and a deleted share's ID may have passed to another share.
  const isNamed = (hold: ChangeHold): boolean =>
    isSameName(withPresentName(services, hold).share, target.name);
  const entries = entriesOn(cluster, target, isNamed).filter(({ hold }) =>
    "removedWhile" in hold ? isOfRemoved || isOfKeptFiles(services, hold) : !isOfRemoved,
  );
  if (entries.length === 0) {
    throw new MicrocephError("NOT_FOUND", `${targetTitle(target)} has no held snapshot or backup`, {
      hint: say`${checkOverview} to see the shares that have holds`,
    });
  }
  if (!confirmed) {
    throw new MicrocephError(
      "DATA_LOSS_UNCONFIRMED",
      `this would let the held snapshots and backups of ${targetTitle(target)} expire, although they may have the only good versions of its files`,
    );
  }
  for (const { kind, id } of entries) kind.remove(cluster.document, id);
}
