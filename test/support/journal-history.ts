import type { EtcdApi, Kv, Operation } from "#state/etcd/etcd-api.ts";
import { headKey, recordPrefix } from "#state/journal/keys.ts";
import { hashOf } from "#state/journal/record.ts";
import { decodeHead } from "#state/journal/stored.ts";
import type { JournalRecord } from "#state/journal/types.ts";
import { leaseKey } from "#state/lease/lease-value.ts";
import { type JournalOperation, journalModel } from "./journal-model.ts";
import { type Call, unexplained } from "./linearizability.ts";

/** A lease goes by etcd's id here: its epoch may be learnt only later, by another voter's read. */
type Noted = JournalOperation | { readonly do: "take" | "revoke"; readonly leaseId: string };

/** What the voters asked of lease and journal, and what they were told: nothing of etcd's inside. */
export class JournalHistory {
  /** By their start. */
  readonly #calls = new Map<number, Call<Noted>>();
  readonly #epochs = new Map<string, number>();
  /** All callers are in one process, so counting gives the order of real time. */
  #clock = 0;

  /** The same etcd, with its calls written down. */
  recording(etcd: EtcdApi): EtcdApi {
    const recorded: Pick<EtcdApi, "range" | "txn" | "leaseRevoke"> = {
      range: (key, options) =>
        this.#note(etcd.range(key, options), undefined, ({ kvs }) =>
          options?.serializable ? undefined : this.#read(new Map([[key, kvs[0]]])),
        ),
      txn: (transaction, options) => {
        const write = writeOf(transaction.success);
        return this.#note(etcd.txn(transaction, options), write, ({ succeeded, revision, responses }) => {
          if (succeeded && write !== undefined) {
            if ("leaseId" in write) this.#epochs.set(write.leaseId, revision);
            return write;
          }
          const branch = succeeded ? transaction.success : transaction.failure;
          return this.#read(new Map(branch.map(({ key }, index) => [key, responses[index]?.kvs[0]])));
        });
      },
      // One without an answer is like a lease that ran out, which the model allows anyway.
      leaseRevoke: (leaseId, options) =>
        this.#note(etcd.leaseRevoke(leaseId, options), undefined, () => ({ do: "revoke", leaseId })),
    };
    return new Proxy(etcd, {
      get: (target, name) => Reflect.get(recorded, name) ?? Reflect.get(target, name)?.bind(target),
    });
  }

  /** Without leases that nobody ever saw, and with only the first of several unanswered tries of one record. */
  calls(): Call<JournalOperation>[] {
    const tried = new Set<string>();
    return [...this.#calls.values()].flatMap(({ operation, start, end }): Call<JournalOperation>[] => {
      if ("leaseId" in operation) {
        const epoch = this.#epochs.get(operation.leaseId);
        return epoch === undefined ? [] : [{ operation: { do: operation.do, epoch }, start, end }];
      }
      if (operation.do === "append" && end === null) {
        if (tried.has(operation.head)) return [];
        tried.add(operation.head);
      }
      return [{ operation, start, end }];
    });
  }

  unexplained(): Call<JournalOperation> | null {
    return unexplained(journalModel, this.calls());
  }

  /** Returns the very promise, so that a simulation takes the same course as without a history. */
  #note<T>(
    answer: Promise<T>,
    unanswered: Noted | undefined,
    outcome: (result: T) => Noted | undefined,
  ): Promise<T> {
    const start = this.#clock++;
    if (unanswered !== undefined) this.#calls.set(start, { operation: unanswered, start, end: null });
    const answered = (result: T): void => {
      const operation = outcome(result);
      if (operation === undefined) this.#calls.delete(start);
      else this.#calls.set(start, { operation, start, end: this.#clock++ });
    };
    answer.then(answered, () => undefined);
    return answer;
  }

  #read(found: ReadonlyMap<string, Kv | undefined>): Noted | undefined {
    if (!found.has(leaseKey) && !found.has(headKey)) return undefined;
    const [lease, head] = [found.get(leaseKey), found.get(headKey)];
    if (lease !== undefined) this.#epochs.set(lease.lease, lease.createRevision);
    const hash = head === undefined ? "" : decodeHead(head.value).hash;
    return {
      do: "read",
      epoch: found.has(leaseKey) ? (lease?.createRevision ?? 0) : undefined,
      head: found.has(headKey) ? hash : undefined,
    };
  }
}

/** By what is put, not by what is compared: a comparison that is missing must show. */
function writeOf(operations: readonly Operation[]): Noted | undefined {
  for (const operation of operations) {
    if (operation.do !== "put") continue;
    if (operation.key === leaseKey) return { do: "take", leaseId: operation.lease ?? "" };
    if (!operation.key.startsWith(recordPrefix)) continue;
    const record = JSON.parse(operation.value) as JournalRecord;
    return { do: "append", epoch: record.epoch, previous: record.previous, head: hashOf(record) };
  }
  return undefined;
}
