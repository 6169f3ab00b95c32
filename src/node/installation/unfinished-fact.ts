import { z } from "zod";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";
import { isEarlierBuild } from "#version/build-order.ts";

const unfinishedUpdate = z.object({
  previous_build: z.string().max(128),
  /** The daemons that cannot return to the previous build. */
  kept_units: z.array(z.string().max(128)).max(1000),
  since: z.iso.datetime(),
  /** Why this member's last trial of a new program has failed. */
  fault: z.string().max(1000).optional(),
});
export type UnfinishedUpdate = z.output<typeof unfinishedUpdate>;

/** Published while a member has a new package, but still starts its daemons from the previous package. */
export const unfinishedUpdateFact: FactKind<UnfinishedUpdate> = {
  key: "unfinishedUpdate",
  schema: unfinishedUpdate,
};

/** A member that has just returned to its previous package has not withdrawn the fact yet, so the builds are compared. */
export function unfinishedUpdateOf(facts: NodeFacts | undefined): UnfinishedUpdate | undefined {
  const update = readFact(unfinishedUpdateFact, facts);
  return update && facts?.build && isEarlierBuild(update.previous_build, facts.build) ? update : undefined;
}
