import { MicrocephError } from "#errors/microceph-error.ts";
import type { EntryId } from "#ids/ids.ts";
import { jsonIn } from "#ids/json.ts";
import type { EtcdApi } from "../etcd/etcd-api.ts";
import { recordKey, recordPrefix } from "./keys.ts";
import type { DecisionNumber, Entry, JournalRecord } from "./types.ts";

/** The interface of the node's copy of the journal, which stores the records outside etcd. */
export interface RecordSink {
  head(): DecisionNumber | null;
  /** The hash of the record with this revision; "" if there is none. */
  hashAt(revision: number): string;
  recordAt(revision: number): JournalRecord | undefined;
  entry(id: EntryId): Entry | undefined;
  /** Whether the record has a valid signature by the cluster's key. */
  isSigned(record: JournalRecord): boolean;
  /**
   * Appends the given records to this node's copy of the journal, in order, as far as they continue its hash chain. Any
   * other records are ignored.
   * @returns how many records were appended
   */
  append(records: readonly unknown[]): number;
}

const recordsPerRead = 200;

/**
 * Appends etcd's newer records to the copy.
 * @returns etcd's revision at the last read, from which a watch can continue
 * @throws STATE_CORRUPT if the records in etcd do not continue the copy
 */
export async function catchUp(
  etcd: EtcdApi,
  copy: RecordSink,
  options: { serializable?: boolean; signal?: AbortSignal } = {},
): Promise<number> {
  while (true) {
    const after = copy.head()?.revision ?? 0;
    const { kvs, revision } = await etcd.range(recordPrefix, {
      prefix: true,
      from: recordKey(after + 1),
      limit: recordsPerRead,
      ...options,
    });
    if (kvs.length === 0) return revision;
    copy.append(kvs.map((kv) => jsonIn(kv.value)));
    // Do not rely on the count that `append` returns, because an etcd watch may have appended the same records first.
    // Check only that the copy's newest revision has advanced.
    if ((copy.head()?.revision ?? 0) <= after) {
      throw new MicrocephError(
        "STATE_CORRUPT",
        `the decision journal in etcd has no valid record after record ${after}`,
        {
          data: { after },
        },
      );
    }
  }
}
