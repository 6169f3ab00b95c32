import { z } from "zod";
import type { Conflict } from "#mesh/membership/admission-facts.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import type { ReadsDocument } from "../member-roles.ts";

/**
 * The document entries for other clusters that the operator has connected to this cluster. The key contains the
 * operator's name for the other cluster, and the value is that cluster's ID.
 */
export const knownClusterEntry = new EntryKind<string>({
  key: "known-cluster.",
  schema: z.string(),
  merge: "observed",
});

/**
 * Removes the conflicts about clusters that the operator has connected to this cluster (`knownClusterEntry`). Another
 * cluster on the same network is normally reported as a conflict, but these clusters are expected there.
 */
export function withoutKnownClusters(
  member: ReadsDocument | null,
  conflicts: readonly Conflict[],
): readonly Conflict[] {
  if (member === null || conflicts.length === 0) return conflicts;
  const known = [...knownClusterEntry.all(member.document.view().services).values()];
  return conflicts.filter(({ cluster }) => cluster === undefined || !known.includes(cluster));
}
