import { MicrocephError } from "#errors/microceph-error.ts";
import { checkOverview, say } from "#health/text.ts";
import { canonicalJson } from "#ids/canonical-json.ts";
import type { Json } from "#ids/json.ts";
import type { RecordSink } from "./read-records.ts";
import { noEpoch, type StoredEntry } from "./stored.ts";
import type { Entry } from "./types.ts";

/** A key whose value in this voter's etcd is not the value that was written. */
export interface Damage {
  readonly key: string;
  /** Writes the correct value through Raft, so that every voter gets it. Null if the correct value is unknown. */
  readonly repair: (() => Promise<unknown>) | null;
  /**
   * Set if the value was already wrong when it was written to etcd. The damage then does not suggest that this voter's
   * database is faulty.
   */
  readonly isCommitted?: true;
}

export function damagedError(key: string): MicrocephError {
  return new MicrocephError("STATE_CORRUPT", `the value of ${key} in this node's etcd is damaged`, {
    hint: say`the voter repairs its etcd within a minute if it can. If the error remains, ${checkOverview}`,
    data: { key },
  });
}

/**
 * Whether a journal entry that was read from etcd equals `verified`, the same entry as computed from the signed records
 * in this node's copy of the journal.
 */
export function isEntryIntact(
  { entry, epoch }: StoredEntry,
  verified: Entry | undefined,
  copy: Pick<RecordSink, "recordAt">,
): boolean {
  if (verified === undefined) return false;
  if (canonicalJson(entry as unknown as Json) !== canonicalJson(verified as unknown as Json)) return false;
  return entry.state !== "open" || epoch === noEpoch || epoch === copy.recordAt(entry.number.revision)?.epoch;
}
