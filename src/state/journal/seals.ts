import { z } from "zod";
import { type Verify, withoutSeal } from "./record.ts";
import type { JournalRecord } from "./types.ts";

/** The kind of decision that replaces the cluster's key, after a member that knew the key was removed. */
export const replaceKeyKind = "cluster.key";
/** The signature domain of seals. */
export const sealDomain = "journal-record-seal";
/** The domain in which a key signs its successor. It must match `mesh/identity/succession.ts`. */
const successionDomain = "cluster-key-succession";

const replaced = z.object({
  step: z.object({ key: z.string().max(64), before: z.string().max(64), signature: z.string().max(128) }),
});

/** Determines which key must seal the next record. */
export interface SealRule {
  /** The current sealing key. Null while the cluster has only its first key, which signs every record. */
  readonly key: string | null;
  /**
   * Whether any record has been sealed since the first replacement. Members of the previous release do not seal
   * records.
   */
  readonly begun: boolean;
}

export const noSeals: SealRule = { key: null, begun: false };

/** Whether the record has a valid seal by this key. */
export function isSealed(record: JournalRecord, key: string | null, verify: Verify): boolean {
  if (key === null || record.seal === undefined) return false;
  return verify(key, sealDomain, withoutSeal(record), record.seal);
}

/** The seal rule for the records after this one. A new key is accepted only if the previous key has signed it. */
export function ruleAfter(
  rule: SealRule,
  record: JournalRecord,
  { clusterKey, verify }: { readonly clusterKey: string; readonly verify: Verify },
): SealRule {
  const begun = rule.begun || (rule.key !== null && record.seal !== undefined);
  if (record.kind !== replaceKeyKind || record.event !== "done") return { ...rule, begun };
  const step = replaced.safeParse(record.result).data?.step;
  const before = rule.key ?? clusterKey;
  const follows = step?.before === before && verify(before, successionDomain, step.key, step.signature);
  return { key: follows ? step.key : rule.key, begun };
}
