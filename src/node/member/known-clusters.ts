import { z } from "zod";
import type { Conflict } from "../../mesh/membership/admission-facts.ts";
import { EntryKind } from "../../state/document/entry-kind.ts";
import type { ReadsDocument } from "./member-roles.ts";

/** The ID of another cluster that the owner has connected to this one, under the owner's name for that cluster. */
export const knownClusterEntry = new EntryKind<string>({
  key: "known-cluster.",
  schema: z.string(),
  merge: "observed",
});

/** A known cluster on the same network is not a conflict. */
export function withoutKnownClusters(
  member: ReadsDocument | null,
  conflicts: readonly Conflict[],
): readonly Conflict[] {
  if (member === null || conflicts.length === 0) return conflicts;
  const known = [...knownClusterEntry.all(member.document.view().services).values()];
  return conflicts.filter(({ cluster }) => cluster === undefined || !known.includes(cluster));
}
