import type { Logger } from "pino";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { checkOverview, mayRun, say } from "#health/text.ts";
import type { ClusterId, EntryId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Compare, EtcdApi, Kv, Operation } from "../etcd/etcd-api.ts";
import { type Lease, leaseKey } from "../lease/lease-value.ts";
import { damagedError, isEntryIntact } from "./damage.ts";
import { entryAfter } from "./fold.ts";
import { closedKey, entryKey, headKey, recordKey } from "./keys.ts";
import { entryIdOf } from "./numbers.ts";
import { catchUp, type RecordSink } from "./read-records.ts";
import { hashOf, maxRecordBytes, parseRecord, parseRecordText, signedText, withoutSeal } from "./record.ts";
import { decodeEntry, decodeHead, encodeEntry, encodeHead, type Head, headOf } from "./stored.ts";
import type { DecisionNumber, Entry, JournalRecord, RecordEvent } from "./types.ts";

/**
 * The journal's head and one entry, from a single linearizable read that also confirmed that this node holds the lease.
 */
export interface View {
  readonly head: Head | null;
  /** etcd's mod revision of the key `headKey`. The next record is written only if that revision is still the same. */
  readonly headRevision: number;
  readonly entry: Entry | null;
  /** The lease epoch in which `entry` got its current decision number, or null if there is no entry. */
  readonly stampedUnder: number | null;
}

/**
 * The contents of a record that is about to be written. For the event `open`, `entry` is null, and the new entry's ID
 * is derived from the record's decision number.
 */
export interface RecordDraft {
  readonly event: RecordEvent;
  readonly entry: Entry | null;
  readonly kind: string;
  readonly body: Json;
  readonly agent: JournalRecord["agent"];
  readonly result: Json;
  readonly reason: string;
}

export interface JournalWriterDeps {
  readonly etcd: EtcdApi;
  readonly signRecord: (text: string) => string;
  /** Signs a record's text with the cluster's successor key. Returns null while the cluster has no successor key. */
  readonly sealRecord: (text: string) => Promise<string | null>;
  readonly copy: RecordSink;
  /** Epoch milliseconds. */
  readonly now: () => number;
  readonly log: Logger;
}

/**
 * How many times a record is sent to etcd if no attempt gets a definite answer. After that, the caller gets the error.
 */
const maxAttemptsPerRecord = 2;

/**
 * Writes one journal record at a time. Each write is an etcd transaction that succeeds only if this node still holds
 * the same lease and no other record has been appended.
 *
 * If a write times out, the writer checks whether the record reached etcd before it writes anything else. A retry sends
 * the same bytes under the same number, so the record takes effect at most once.
 */
export class JournalWriter {
  readonly #options: { readonly cluster: ClusterId; readonly generation: number };
  readonly #deps: JournalWriterDeps;
  /**
   * The records whose write failed without a definite answer, so etcd may still apply them. They all follow the same
   * previous record, so etcd can apply at most one of them.
   */
  #unsettled: JournalRecord[] = [];

  constructor(options: { cluster: ClusterId; generation: number }, deps: JournalWriterDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Throws LEASE_LOST if the given lease has ended, and STATE_CORRUPT if etcd holds another cluster's journal. */
  async read(lease: Lease, id: EntryId | null): Promise<View> {
    const { responses } = await this.#deps.etcd.txn({
      compare: [],
      success: [
        { do: "range", key: leaseKey },
        { do: "range", key: headKey },
        ...(id === null ? [] : ([{ do: "range", key: entryKey(id) }] as const)),
        ...(id === null ? [] : ([{ do: "range", key: closedKey(id) }] as const)),
      ],
      failure: [],
    });
    const [leaseKv, headKv, openKv, closedKv] = responses.map((response) => response.kvs[0]);
    requireLease(leaseKv, lease);
    const head = headKv ? decodeHead(headKv.value) : null;
    if (head && head.cluster !== this.#options.cluster) {
      throw new MicrocephError(
        "STATE_CORRUPT",
        `etcd holds the decision journal of another cluster, ${head.cluster}`,
      );
    }
    const entryKv = openKv ?? closedKv;
    const stored = entryKv ? decodeEntry(entryKv.value) : null;
    const view = {
      head,
      headRevision: headKv?.modRevision ?? 0,
      entry: stored?.entry ?? null,
      stampedUnder: stored?.epoch ?? null,
    };
    this.#assertEntryIntact(view);
    return view;
  }

  /**
   * Signs the draft and appends it to the journal in etcd.
   * @returns the updated entry, or "overtaken" if another record has been appended since `view` was read. In that case,
   *   the caller must read the journal again.
   * @throws LEASE_LOST, or the last attempt's error if it is unknown whether the record was written
   */
  async write(lease: Lease, view: View, draft: RecordDraft): Promise<Entry | "overtaken"> {
    const record = await this.#record(lease, view, draft);
    const after = entryAfter(draft.entry ?? undefined, record);
    if (!after.ok) throw new Error(after.problem);
    for (let tries = 1; ; tries += 1) {
      try {
        const written = await this.#try(lease, view, record, after.entry);
        if (written) await this.#written(record);
        return written ? after.entry : "overtaken";
      } catch (error) {
        if (error instanceof MicrocephError && error.code === "LEASE_LOST") throw error;
        const found = await this.#lookUp(record).catch(() => "unknown" as const);
        if (found === "written") {
          await this.#written(record);
          return after.entry;
        }
        if (found === "overtaken") return "overtaken";
        if (found === "absent" && tries < maxAttemptsPerRecord) continue;
        this.#unsettled.push(record);
        throw error;
      }
    }
  }

  /**
   * Looks up the records whose outcome is unknown.
   * @returns the record that was written after all, or null if none has been written so far
   */
  async settle(): Promise<JournalRecord | null> {
    const [first] = this.#unsettled;
    if (!first) return null;
    const stored = await this.#recordAt(first.revision);
    if (!stored) return null;
    const late = this.#unsettled.find((record) => hashOf(record) === hashOf(stored)) ?? null;
    if (late) await this.#written(late);
    this.#unsettled = [];
    return late;
  }

  async #record(lease: Lease, view: View, draft: RecordDraft): Promise<JournalRecord> {
    const number = {
      generation: Math.max(this.#options.generation, view.head?.generation ?? 1),
      revision: (view.head?.revision ?? 0) + 1,
    };
    const { event, kind, body, agent, result, reason } = draft;
    const fields = {
      v: 1 as const,
      ...number,
      epoch: lease.epoch,
      at: new Date(this.#deps.now()).toISOString(),
      by: lease.holder,
      entry: draft.entry?.id ?? entryIdOf(number, kind),
      event,
      kind,
      body,
      agent,
      result,
      reason: reason.slice(0, 1000),
      previous: view.head?.hash ?? "",
    };
    const { etcd, copy } = this.#deps;
    await this.#assertNotRolledBack(view, number);
    // Bring this node's copy of the journal up to date first, because the copy determines which key must seal the new
    // record.
    if ((copy.head()?.revision ?? 0) < number.revision - 1) {
      await catchUp(etcd, copy);
      if (event === "open") {
        throw new MicrocephError(
          "STALE_DECISION",
          "the leader must plan this change again, because it had not yet seen the cluster's latest decisions",
        );
      }
    }
    this.#assertHeadIntact(view);
    this.#assertEntryIntact(view);
    const seal = await this.#deps.sealRecord(withoutSeal(fields));
    const unsigned = seal === null ? fields : { ...fields, seal };
    const text = signedText(unsigned);
    if (Buffer.byteLength(text) > maxRecordBytes) {
      throw new TypeError(
        `a record of the decision journal is larger than ${maxRecordBytes} bytes: ${event} of ${unsigned.entry}`,
      );
    }
    const record = parseRecord({ ...unsigned, signature: this.#deps.signRecord(text) });
    if (!record)
      throw new TypeError(`a record of the decision journal is not valid: ${event} of ${unsigned.entry}`);
    if (!copy.isSigned(record)) {
      // The signature is invalid. If the record were written, no member would accept it, and no record could ever
      // follow it.
      throw new MicrocephError(
        "STATE_CORRUPT",
        "the decision was not recorded, because this node's copy of the cluster's key is damaged",
        { hint: say`restart microcephd on this node, and then ${checkOverview}` },
      );
    }
    return record;
  }

  /**
   * Throws unless the journal's head in etcd matches this node's copy of the journal, which must be up to date. The
   * next record takes its number and previous hash from the head, so a damaged head would corrupt that record.
   */
  #assertHeadIntact({ head }: View): void {
    if (head === null) return;
    const { copy } = this.#deps;
    const { generation, revision, hash } = head;
    if (copy.hashAt(revision) !== hash || copy.recordAt(revision)?.generation !== generation) {
      throw damagedError(headKey);
    }
  }

  /**
   * Throws if the entry in etcd differs from the entry in this node's copy of the journal. Without this check, the
   * damaged entry would go into the next signed record, and from there to every voter.
   */
  #assertEntryIntact({ head, entry, stampedUnder }: View): void {
    const { copy } = this.#deps;
    if (head === null || entry === null || stampedUnder === null) return;
    if (copy.head()?.revision !== head.revision || copy.hashAt(head.revision) !== head.hash) return;
    if (!isEntryIntact({ entry, epoch: stampedUnder }, copy.entry(entry.id), copy)) {
      throw damagedError(entry.state === "open" ? entryKey(entry.id) : closedKey(entry.id));
    }
  }

  /**
   * Throws if etcd lacks records that this node's copy of the journal has, as after a rollback to a snapshot. The copy
   * would reject any record that is written to such an etcd. The decision would then be executed again and again
   * without ever being recorded.
   */
  async #assertNotRolledBack(view: View, number: DecisionNumber): Promise<void> {
    const { copy } = this.#deps;
    const known = copy.head();
    const { generation, revision } = number;
    if (known === null || known.generation < generation || known.revision < revision - 1) return;
    const isRolledBack =
      copy.hashAt(revision - 1) !== (view.head?.hash ?? "") ||
      (known.revision >= revision && (await this.#recordAt(revision)) === undefined);
    if (!isRolledBack) return;
    throw new MicrocephError(
      "STATE_CORRUPT",
      "etcd has lost recent cluster decisions that this node has already recorded",
      {
        hint: say`if this host was rolled back to a snapshot, ${mayRun("recoverRollback")}`,
      },
    );
  }

  async #try(lease: Lease, view: View, record: JournalRecord, entry: Entry): Promise<boolean> {
    const { revision, epoch } = record;
    const head = headOf(this.#options.cluster, record);
    // etcd stores each journal entry together with the lease epoch in which the entry got its decision number. A
    // `handed` record only notes that the task may have been sent to the agent, and does not renumber the entry. For
    // such a record, keep the stored lease epoch.
    const stampedUnder = record.event === "handed" ? (view.stampedUnder ?? epoch) : epoch;
    const value = encodeEntry({ epoch: stampedUnder, entry });
    const put: Operation[] =
      entry.state === "open"
        ? [{ do: "put", key: entryKey(entry.id), value }]
        : [
            { do: "delete", key: entryKey(entry.id) },
            { do: "put", key: closedKey(entry.id), value },
          ];
    const result = await this.#deps.etcd.txn({
      compare: [
        ...leaseIsHeld(lease),
        { key: headKey, target: "mod", result: "equal", revision: view.headRevision },
      ],
      success: [
        { do: "put", key: recordKey(revision), value: JSON.stringify(record) },
        { do: "put", key: headKey, value: encodeHead(head) },
        ...put,
      ],
      failure: [
        { do: "range", key: leaseKey },
        { do: "range", key: recordKey(revision) },
      ],
    });
    if (result.succeeded) return true;
    const [leaseKv, recordKv] = result.responses.map((response) => response.kvs[0]);
    // The transaction failed because an earlier attempt had already written this same record, so the write has
    // succeeded.
    if (recordKv && isSameRecord(record, recordKv.value)) return true;
    requireLease(leaseKv, lease);
    return false;
  }

  async #lookUp(record: JournalRecord): Promise<"written" | "overtaken" | "absent"> {
    const stored = await this.#recordAt(record.revision);
    if (!stored) return "absent";
    return hashOf(stored) === hashOf(record) ? "written" : "overtaken";
  }

  async #recordAt(revision: number): Promise<JournalRecord | undefined> {
    const { kvs } = await this.#deps.etcd.range(recordKey(revision));
    return kvs[0] ? parseRecordText(kvs[0].value) : undefined;
  }

  /** Adds the record to the local copy before the write returns. If that fails, the etcd watch adds it later. */
  async #written(record: JournalRecord): Promise<void> {
    this.#unsettled = [];
    const { etcd, copy, log } = this.#deps;
    try {
      if ((copy.head()?.revision ?? 0) < record.revision - 1) await catchUp(etcd, copy);
      copy.append([record]);
    } catch (error) {
      log.warn(
        { error: messageOf(error), revision: record.revision },
        "could not add a record to the local copy of the decision journal yet",
      );
    }
  }
}

/**
 * Builds the condition for an etcd transaction that this same leader lease still exists. The condition compares the
 * create revision of the lease key, which is different if the key was deleted and created again.
 */
export function leaseIsHeld(lease: Lease): Compare[] {
  return [{ key: leaseKey, target: "create", result: "equal", revision: lease.epoch }];
}

export function requireLease(kv: Kv | undefined, lease: Lease): void {
  if (kv?.createRevision === lease.epoch) return;
  throw new MicrocephError(
    "LEASE_LOST",
    `this node is no longer the leader: its lease (epoch ${lease.epoch}) has ended`,
    {
      data: { epoch: lease.epoch },
    },
  );
}

function isSameRecord(record: JournalRecord, text: string): boolean {
  const stored = parseRecordText(text);
  return stored !== undefined && hashOf(stored) === hashOf(record);
}
