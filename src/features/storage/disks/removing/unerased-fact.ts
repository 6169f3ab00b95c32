import { z } from "zod";
import { type UnerasedDisk, unerasedDisk } from "#api/contract/disks.ts";
import type { NodeFacts } from "#state/document/cluster-document.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";

export const mostUnerased = 64;

/** A member publishes it even without disks, so its absence shows 0.4.0, which erases only labels. */
export const unerasedFact: FactKind<{ disks: UnerasedDisk[] }> = {
  key: "unerased",
  schema: z.object({ disks: z.array(unerasedDisk).max(mostUnerased) }),
};

/**
 * What is known about the plain data of a leaving member, whose clean-up ends with its membership.
 * - `listed`: each device has a job that erases it.
 * - `stopped`: one of those jobs has failed or was cancelled.
 * - `unconfirmed`: the clean-up has not run yet, or the member has 0.4.0, which erases only labels.
 */
export const leftData = z.enum(["none", "listed", "stopped", "unconfirmed"]);
export type LeftData = z.infer<typeof leftData>;

export function leftDataOf(facts: NodeFacts, before: LeftData): LeftData {
  const isPlain = ({ encrypted, unencrypted }: NodeFacts["osds"][number]): boolean =>
    !encrypted || unencrypted !== undefined;
  if (facts.osds.some(isPlain)) return "unconfirmed";
  const unerased = unerasedOn(facts);
  if (unerased === undefined) return before;
  if (unerased.some(({ reason, fault }) => reason !== undefined && fault !== "waiting")) return "stopped";
  return unerased.length > 0 ? "listed" : "none";
}

export function leftDataWarning(data: LeftData, name: string): string {
  return {
    none: "",
    listed: `The data on some disks of ${name} is still readable until ${name} has erased them. Keep ${name} running, and give it away only when \`microceph jobs list\` on ${name} shows that each of its disk.erase jobs has succeeded.`,
    stopped: `The erasure of a disk of ${name} has failed or was cancelled, so its data is still readable. Before you give ${name} away, run \`microceph jobs list\` there, and erase or destroy each disk whose disk.erase job has not succeeded.`,
    unconfirmed: `${name} has not confirmed the erasure of its unencrypted disks and loop files, so their data may still be readable. Erase or destroy all disks of ${name} before you give it away.`,
  }[data];
}

/** Undefined if the member does not report what it has erased. */
export function unerasedOn(facts: NodeFacts | undefined): readonly UnerasedDisk[] | undefined {
  return readFact(unerasedFact, facts)?.disks;
}

/** An erasure that the member is working on. One that has failed, was cancelled or lacks its disk has a reason. */
export function runningErasureOn(facts: NodeFacts | undefined): UnerasedDisk | undefined {
  return unerasedOn(facts)?.find(({ reason }) => reason === undefined);
}
