import { isDeepStrictEqual } from "node:util";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { ClusterId } from "#ids/ids.ts";
import type { EtcdApi, Kv, Operation } from "../etcd/etcd-api.ts";
import { type Damage, damagedError, isEntryIntact } from "./damage.ts";
import { foldRecords } from "./fold.ts";
import { closedKey, closedPrefix, entryKey, entryPrefix, headKey, recordKey, recordPrefix } from "./keys.ts";
import { catchUp, type RecordSink } from "./read-records.ts";
import { hashOf, parseRecordText, signedText } from "./record.ts";
import { decodeEntry, decodeHead, encodeEntry, encodeHead, headOf, noEpoch } from "./stored.ts";
import type { Entry, JournalRecord } from "./types.ts";

export interface JournalAuditDeps {
  readonly cluster: ClusterId;
  readonly etcd: EtcdApi;
  readonly copy: RecordSink & { entries(): readonly Entry[]; texts(after: number, limit: number): string[] };
  readonly signRecord: (text: string) => Promise<string>;
  readonly signal: AbortSignal;
}

const keysPerRead = 200;
const attempts = 3;

/**
 * Compares the journal in this voter's etcd with this node's verified copy of the journal, and returns the damaged etcd
 * keys. Old records and closed entries are compared only if `isFull` is true. An etcd that was rolled back is not
 * reported as damaged, because it needs a recovery instead of a repair. Throws NO_QUORUM, or NOT_READY if records keep
 * being appended during the audit.
 */
export async function auditJournal(deps: JournalAuditDeps, isFull: boolean): Promise<Damage[]> {
  for (let attempt = 0; attempt < attempts; attempt += 1) {
    const found = await auditOnce(deps, isFull);
    if (found !== "moved") return found;
  }
  throw new MicrocephError("NOT_READY", "the decision journal changed while it was being checked");
}

async function auditOnce(deps: JournalAuditDeps, isFull: boolean): Promise<Damage[] | "moved"> {
  const { cluster, etcd, copy, signal } = deps;
  const revision = copy.head()?.revision ?? 0;
  const hash = copy.hashAt(revision);
  const entries = copy.entries();
  const wrong = isFull ? await compareHistory(deps, revision, entries) : [];
  // This must be the last read from etcd. If it finds no record after `revision`, then the journal did not grow during
  // the audit, and all reads saw the same journal.
  const nextKey = recordKey(revision + 1);
  const reads = [headKey, recordKey(revision), nextKey].map((key): Operation => ({ do: "range", key }));
  const { responses } = await etcd.txn(
    { compare: [], success: [...reads, { do: "range", key: entryPrefix, prefix: true }], failure: [] },
    { signal },
  );
  // Compare the hash, and not only the revision. A recovery may have replaced the newest records of this node's copy
  // with the same number of other records.
  if (copy.hashAt(revision) !== hash) return "moved";
  const [headKv, lastKv, nextKv] = responses.map(({ kvs }) => kvs[0]);
  if (nextKv !== undefined) {
    await catchUp(etcd, copy, { signal }).catch((error: unknown) => {
      if (!isMicrocephError(error, "STATE_CORRUPT")) throw error;
    });
    return copy.head()?.revision === revision ? refusedRecord(deps, nextKv, headKv) : "moved";
  }
  const last = copy.recordAt(revision);
  if (last === undefined) return [];
  const head = headOf(cluster, last);
  const isHeadIntact = isDeepStrictEqual(decoded(decodeHead, headKv), head);
  const isLastIntact = isRecordIntact(lastKv, last);
  if (!isHeadIntact && !isLastIntact) return [];

  const putHead: Operation = { do: "put", key: headKey, value: encodeHead(head) };
  if (!isHeadIntact) wrong.push(putHead);
  if (!isLastIntact) wrong.push(putRecord(last));
  const open = new Map(
    entries.filter(({ state }) => state === "open").map((entry) => [entryKey(entry.id), entry]),
  );
  for (const kv of responses[3]?.kvs ?? []) {
    if (!open.has(kv.key)) wrong.push({ do: "delete", key: kv.key });
    else if (holdsEntry(kv, open.get(kv.key), copy)) open.delete(kv.key);
  }
  for (const [key, entry] of open) wrong.push(putEntry(key, entry));
  if (wrong.length > 0 && !matchesRecords(entries, copy, revision)) return [];
  return wrong.map((operation) => ({
    key: operation.key,
    repair: () =>
      etcd.txn({
        compare: [{ key: nextKey, target: "create", result: "equal", revision: 0 }],
        // Combine each delete with a put of the journal's head, so that the transaction is a write on every voter. The
        // key to delete may exist only in this voter's damaged database. A delete alone would increase etcd's revision
        // only on the voters that have the key, and the voters' revisions would diverge.
        success: operation.do === "delete" ? [operation, putHead] : [operation],
        failure: [],
      }),
  }));
}

/**
 * Whether the journal entries in this process's memory equal the entries that result from replaying the stored records.
 * A repair of etcd uses the entries in memory, where a bit may have flipped too. Without this check, a repair could
 * spread such damage to every voter.
 */
function matchesRecords(entries: readonly Entry[], copy: RecordSink, revision: number): boolean {
  const records = Array.from({ length: revision }, (_, index) => copy.recordAt(index + 1) ?? []).flat();
  return isDeepStrictEqual([...foldRecords(records).entries.values()], entries);
}

/**
 * Compares etcd's closed entries, and its records before `revision`, with this node's copy of the journal. Returns the
 * etcd writes that would correct the differences.
 */
async function compareHistory(
  { etcd, copy, signal }: JournalAuditDeps,
  revision: number,
  entries: readonly Entry[],
): Promise<Operation[]> {
  const wrong: Operation[] = [];
  const readPage = async (prefix: string, from: string): Promise<readonly Kv[]> =>
    (await etcd.range(prefix, { prefix: true, from, limit: keysPerRead, signal })).kvs;
  let page = new Map<string, Kv>();
  let texts: readonly string[] = [];
  for (let each = 1; each < revision; each += 1) {
    const key = recordKey(each);
    if (!page.has(key)) page = new Map((await readPage(recordPrefix, key)).map((kv) => [kv.key, kv]));
    const offset = (each - 1) % keysPerRead;
    if (offset === 0) texts = copy.texts(each - 1, keysPerRead);
    if (page.get(key)?.value === texts[offset]) continue;
    const record = copy.recordAt(each);
    if (record === undefined || isRecordIntact(page.get(key), record)) continue;
    // Repair etcd only from a record with a valid signature, because the damaged record may be the one in this node's
    // copy.
    if (copy.isSigned(record)) wrong.push(putRecord(record));
  }
  const closed = entries.filter(({ state }) => state !== "open");
  const byKey = new Map(closed.map((entry) => [closedKey(entry.id), entry]));
  for (const key of [...byKey.keys()].sort()) {
    if (!page.has(key)) page = new Map((await readPage(closedPrefix, key)).map((kv) => [kv.key, kv]));
    const entry = byKey.get(key);
    if (entry !== undefined && !holdsEntry(page.get(key), entry, copy)) wrong.push(putEntry(key, entry));
  }
  return wrong;
}

/**
 * Examines a record in etcd that this node's copy of the journal has refused, and returns the damage that it indicates.
 *
 * One case can be repaired. If the journal's head in etcd contains the record's hash, the record is stored exactly as
 * it was written. Its signature is invalid because a leader that ran an earlier version signed it with a damaged key.
 * No member has accepted the record, and no record can follow it. The leader may have acted on it, however, so the
 * repair keeps the record's number and contents, and replaces only the signature. Signatures are deterministic, so
 * every voter computes the same repair.
 */
function refusedRecord(deps: JournalAuditDeps, kv: Kv, headKv: Kv | undefined): Damage[] {
  const { cluster, etcd, copy } = deps;
  const { key } = kv;
  const record = parseRecordText(kv.value);
  // If the signature is valid, the record was refused because this node's copy has a different history. etcd is not
  // damaged then.
  if (record !== undefined && copy.isSigned(record)) return [];
  const isCommitted =
    record !== undefined &&
    decoded(decodeHead, headKv)?.hash === hashOf(record) &&
    record.previous === copy.hashAt(record.revision - 1);
  // The record cannot be repaired from here. If another member has the intact record, this node's copy of the journal
  // will fetch it from that member.
  if (!isCommitted || headKv === undefined) return [{ key, repair: null }];
  const repair = async (): Promise<void> => {
    const signed = { ...record, signature: await deps.signRecord(signedText(record)) };
    if (!copy.isSigned(signed)) throw damagedError(key);
    await etcd.txn({
      compare: [{ key: headKey, target: "mod", result: "equal", revision: headKv.modRevision }],
      success: [putRecord(signed), { do: "put", key: headKey, value: encodeHead(headOf(cluster, signed)) }],
      failure: [],
    });
  };
  return [{ key, repair, isCommitted }];
}

function isRecordIntact(kv: Kv | undefined, verified: JournalRecord): boolean {
  if (kv === undefined) return false;
  return kv.value === JSON.stringify(verified) || isDeepStrictEqual(parseRecordText(kv.value), verified);
}

function holdsEntry(kv: Kv | undefined, verified: Entry | undefined, copy: RecordSink): boolean {
  // The epoch of a closed entry does not matter, so the entry's text can be compared without parsing it.
  const text = kv && /^\{"epoch":[1-9]\d{0,14},"entry":(.*)\}$/s.exec(kv.value)?.[1];
  if (verified !== undefined && verified.state !== "open" && text === JSON.stringify(verified)) return true;
  const stored = decoded(decodeEntry, kv);
  return stored !== undefined && isEntryIntact(stored, verified, copy);
}

function putRecord(record: JournalRecord): Operation {
  return { do: "put", key: recordKey(record.revision), value: JSON.stringify(record) };
}

function putEntry(key: string, entry: Entry): Operation {
  return { do: "put", key, value: encodeEntry({ epoch: noEpoch, entry }) };
}

function decoded<T>(decode: (text: string) => T, kv: Kv | undefined): T | undefined {
  try {
    return kv && decode(kv.value);
  } catch {
    return undefined;
  }
}
