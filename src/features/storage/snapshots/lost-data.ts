import { z } from "zod";
import type { ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";

/** The path of a loss that concerns its source as a whole, as in an image. */
export const wholeSource = ".";

/** A file, an image or an S3 object that has lost a part of its contents. */
export const loss = z.object({
  /** The name in backups, such as `share:photos`. */
  source: z.string(),
  /** The ID in backups, which survives a renaming. A file system has none, because its name cannot change. */
  sourceId: z.string().exactOptional(),
  path: z.string(),
  /** False if only snapshots or deleted data are affected. */
  isLive: z.boolean(),
  /** The restored copy beside a damaged image or S3 object. */
  restoredTo: z.string().exactOptional(),
  /** The lost RADOS objects, with their placement groups. */
  objects: z.array(z.object({ name: z.string(), group: z.string() })),
});
export type Loss = z.output<typeof loss>;

/** A loss is open until the damaged data is out of use, or the owner has accepted the loss. */
export const lossEntry = new EntryKind({
  key: "lost-data.",
  schema: loss.extend({ at: z.number(), isOpen: z.boolean() }),
  merge: "observed",
});
export type RecordedLoss = Loss & { readonly id: string; readonly at: number; readonly isOpen: boolean };

export const isFile = ({ source }: Pick<Loss, "source">): boolean => /^(?:share|fs):/.test(source);

/** The data that the owner has given up, the newest first. */
export function recordedLosses({ document }: ReadsDocument): RecordedLoss[] {
  return [...lossEntry.all(document.view().services)]
    .map(([id, one]) => ({ ...one, id }))
    .sort((a, b) => b.at - a.at);
}

/**
 * Closes the open losses that match, and returns them. Only files are renamed, so an image or an S3 object that has been
 * restored under another name is still in use. Its loss remains open, and records that name.
 */
export function closeLosses(
  cluster: ReadsDocument & Pick<WritesDocument, "document">,
  matches: (one: RecordedLoss) => boolean,
  restoredTo?: string,
): RecordedLoss[] {
  const closed = recordedLosses(cluster).filter((one) => one.isOpen && matches(one));
  for (const { id, ...one } of closed) {
    const isInUse = restoredTo !== undefined && restoredTo !== one.source && !isFile(one);
    lossEntry.put(cluster.document, isInUse ? { ...one, restoredTo } : { ...one, isOpen: false }, id);
  }
  return closed;
}

export function isLossOf(one: Loss, { source, sourceId }: { source: string; sourceId?: string }): boolean {
  return one.sourceId && sourceId ? one.sourceId === sourceId : one.source === source;
}

export function lossText({ source, path, isLive, restoredTo }: Omit<Loss, "objects">): string {
  const name = path === wholeSource ? source : `${JSON.stringify(path)} in ${source}`;
  if (restoredTo !== undefined) return `${name}, whose restored copy is ${restoredTo}`;
  return isLive ? name : `deleted data or snapshots of ${name}`;
}
