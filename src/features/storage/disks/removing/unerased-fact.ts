import { z } from "zod";
import { type UnerasedDisk, unerasedDisk } from "../../../../api/contract/disks.ts";
import type { NodeFacts } from "../../../../state/document/cluster-document.ts";
import { type FactKind, readFact } from "../../../../state/document/fact-kind.ts";

export const mostUnerased = 64;

/** A member publishes it even without disks, so its absence shows a version that erases only labels. */
export const unerasedFact: FactKind<{ disks: UnerasedDisk[] }> = {
  key: "unerased",
  schema: z.object({ disks: z.array(unerasedDisk).max(mostUnerased) }),
};

/** Whether a member has a device or file with data in plain text, of an OSD that it still has or that it has not erased. */
export function hasReadableDevice(facts: NodeFacts): boolean {
  const isPlain = ({ encrypted, unencrypted }: NodeFacts["osds"][number]): boolean =>
    !encrypted || unencrypted !== undefined;
  return facts.osds.some(isPlain) || (unerasedOn(facts) ?? []).length > 0;
}

/** Undefined if the member does not report what it has erased. */
export function unerasedOn(facts: NodeFacts | undefined): readonly UnerasedDisk[] | undefined {
  return readFact(unerasedFact, facts)?.disks;
}
