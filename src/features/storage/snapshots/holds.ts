import { z } from "zod";
import { MicrocephError } from "#errors/microceph-error.ts";
import { storedShareId } from "#features/storage/share-volumes/share-schema.ts";
import { inTerminal, mayRun, say } from "#health/text.ts";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import type { KnowsMembers, ReadsDocument, WritesDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { isSameTarget } from "./scheduling/stored-policies.ts";
import { storedTarget } from "./share-targets.ts";
import { snapshotTarget, type Target, targetTitle } from "./target.ts";

const holdSchema = z.object({
  target: snapshotTarget,
  shareId: storedShareId.exactOptional(),
  /** The snapshot that is restored, and then the safety snapshot if there is one. */
  snapshots: z.array(z.string()),
  inPlace: z.boolean(),
  /** The restored file or directory. If it is empty, the whole target is restored. */
  path: z.string().default(""),
  member: z.custom<PeerId>(isPeerId),
  /** The restore in place has stopped halfway. The entry stays until the user has dealt with that. */
  failed: z.boolean().default(false),
});
/** An unfinished restore. */
export type Hold = z.output<typeof holdSchema>;

export interface KnowsHolds extends Pick<KnowsMembers, "document" | "self" | "presence"> {
  isMember(peer: PeerId): boolean;
}

/** Each hold is stored under the ID of its restore job. */
export const holdEntry = new EntryKind<Hold>({
  key: "snapshot-hold.",
  schema: holdSchema,
  merge: "observed",
});

/** A hold with the ID of its job. */
export type StoredHold = Hold & { readonly id: string };

export function allHolds({ document }: ReadsDocument): StoredHold[] {
  return [...holdEntry.all(document.view().services)].map(([id, hold]) => ({ ...hold, id }));
}

export function holdsOn(cluster: ReadsDocument, target: Target): StoredHold[] {
  const { services } = cluster.document.view();
  return allHolds(cluster).filter((hold) => isSameTarget(storedTarget(services, hold), target));
}

/** False for a restore that has failed, or whose member is offline or was removed. */
export function isRunning(cluster: KnowsHolds, { failed, member }: Hold): boolean {
  if (failed) return false;
  return (
    member === cluster.self || (cluster.isMember(member) && cluster.presence.stateOf(member) !== "failed")
  );
}

/** The holds that suspend pruning. A stopped copy is harmless, and would otherwise suspend it unnoticed. */
export function pruningHolds(cluster: KnowsHolds, target: Target): StoredHold[] {
  return holdsOn(cluster, target).filter((hold) => hold.inPlace || isRunning(cluster, hold));
}

/** Throws RESTORE_REFUSED if another restore in place is running. `ownId` is the caller's hold, if it has one. */
export function refuseSecondRestore(cluster: KnowsHolds, target: Target, ownId?: string): void {
  if (!holdsOn(cluster, target).some((hold) => hold.id !== ownId && hold.inPlace && isRunning(cluster, hold)))
    return;
  throw new MicrocephError("RESTORE_REFUSED", `${targetTitle(target)} is already being restored in place`, {
    hint: say`wait until that restore has ended${inTerminal(say`. To see its progress, ${mayRun("showJobs")} on the member that runs the restore`)}`,
  });
}

/** Ends the holds of stopped restores that match, after which those restores do not continue. */
export function dropStoppedHolds(
  cluster: KnowsHolds & Pick<WritesDocument, "document">,
  target: Target,
  matches: (hold: Hold) => boolean,
): void {
  for (const hold of holdsOn(cluster, target)) {
    if (!isRunning(cluster, hold) && matches(hold)) holdEntry.remove(cluster.document, hold.id);
  }
}
