import type { ClusterId } from "#ids/ids.ts";
import type { EtcdApi, Operation } from "../etcd/etcd-api.ts";
import { foldRecords } from "./fold.ts";
import { closedKey, closedPrefix, entryKey, entryPrefix, headKey, recordKey, recordPrefix } from "./keys.ts";
import { decodeHead, encodeEntry, encodeHead, headOf, noEpoch } from "./stored.ts";
import type { JournalRecord } from "./types.ts";

const keysPerRead = 200;
/**
 * The number of operations per etcd transaction. etcd accepts 1.5 MiB per request, and one journal record or entry has
 * at most a few hundred KiB.
 */
const operationsPerWrite = 4;

/**
 * Overwrites the journal in a rolled-back etcd with the verified records from this node's copy of the journal. Nothing
 * else may write to etcd meanwhile. `generation` is the new generation in which the voter will continue. The function
 * is idempotent, and does nothing once etcd has a record of that generation.
 */
export async function restoreEtcd(
  etcd: Pick<EtcdApi, "range" | "txn">,
  records: readonly JournalRecord[],
  { cluster, generation }: { readonly cluster: ClusterId; readonly generation: number },
): Promise<void> {
  const last = records.at(-1);
  const [head] = (await etcd.range(headKey)).kvs;
  if (last === undefined || (head !== undefined && decodeHead(head.value).generation >= generation)) return;

  const desired = new Map(records.map((record) => [recordKey(record.revision), JSON.stringify(record)]));
  for (const entry of foldRecords(records).entries.values()) {
    const key = entry.state === "open" ? entryKey(entry.id) : closedKey(entry.id);
    desired.set(key, encodeEntry({ epoch: noEpoch, entry }));
  }
  const operations: Operation[] = [];
  for (const prefix of [recordPrefix, entryPrefix, closedPrefix]) {
    for (let from = prefix; ;) {
      const { kvs } = await etcd.range(prefix, { prefix: true, from, limit: keysPerRead });
      for (const { key, value } of kvs) {
        if (!desired.has(key)) operations.push({ do: "delete", key });
        else if (desired.get(key) === value) desired.delete(key);
      }
      if (kvs.length < keysPerRead) break;
      from = `${kvs.at(-1)?.key}\0`;
    }
  }
  for (const [key, value] of desired) operations.push({ do: "put", key, value });
  operations.push({ do: "put", key: headKey, value: encodeHead(headOf(cluster, last)) });
  while (operations.length > 0) {
    await etcd.txn({ compare: [], success: operations.splice(0, operationsPerWrite), failure: [] });
  }
}
