import type { Logger } from "pino";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { canonicalJson } from "../../ids/canonical-json.ts";
import type { ClusterId, EntryId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { EtcdApi } from "../etcd/etcd-api.ts";
import type { Lease } from "../lease/lease-value.ts";
import { damagedError } from "./damage.ts";
import { mustBeAcknowledged } from "./fold.ts";
import { JournalWriter, type RecordDraft, type View } from "./journal-writer.ts";
import { entryKey, entryPrefix } from "./keys.ts";
import { compareNumbers, sameNumber } from "./numbers.ts";
import { catchUp, type RecordSink } from "./read-records.ts";
import { recordDomain, type Sign } from "./record.ts";
import { Secrets } from "./secrets.ts";
import { decodeEntry, type StoredEntry } from "./stored.ts";
import type { DecisionNumber, Draft, Entry, JournalRecord } from "./types.ts";

export interface DeciderOptions {
  readonly cluster: ClusterId;
  /** At least this one; what the journal in etcd says wins when it is higher. 1 at founding. */
  readonly generation: number;
}

export interface DeciderDeps<Key> {
  readonly etcd: EtcdApi;
  readonly lease: { held(): Lease | null };
  readonly clusterKey: () => Key;
  /** `signWithClusterKey` of the mesh. */
  readonly sign: Sign<Key>;
  /** By the key that took the place of the cluster's first one; null, as when it is absent, while none did. */
  readonly seal?: (text: string) => Promise<string | null>;
  /** The own copy of the journal: it has every record of ours before the call that wrote it returns. */
  readonly copy: RecordSink;
  /** Epoch milliseconds. */
  readonly now: () => number;
  readonly log: Logger;
}

export interface CloseOptions {
  readonly result?: Json;
  readonly reason: string;
  /** The agent has durably promised not to carry it out. */
  readonly cancelAcknowledged?: boolean;
  /** The agent was removed, or is away and declared dead or lost: no promise of it is needed. */
  readonly agentGone?: boolean;
}

/** How often a write begins again because the head had moved; only our own calls move it under our lease. */
const maxWriteAttempts = 5;

/**
 * Writes decisions while we hold the lease, one record after the other. Throws LEASE_LOST without it,
 * NOT_READY before `restampOpen` has been done under it, NO_QUORUM or DEADLINE_EXCEEDED with the outcome
 * unknown: the same call made again then finds out, and does it only once.
 */
export class Decider<Key = unknown> {
  readonly #deps: DeciderDeps<Key>;
  readonly #writer: JournalWriter;
  readonly #secrets: Secrets;
  /** Epoch under which all open entries have been re-stamped. */
  #readyEpoch: number | null = null;
  /** The last decision that turned out to have been made after its call had given up. */
  #openedLate: JournalRecord | null = null;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: DeciderOptions, deps: DeciderDeps<Key>) {
    const { etcd, copy, now, log, sign, clusterKey } = deps;
    this.#deps = deps;
    const signRecord = (text: string): string => sign(clusterKey(), recordDomain, text);
    const sealRecord = async (text: string): Promise<string | null> => (await deps.seal?.(text)) ?? null;
    this.#writer = new JournalWriter(options, { etcd, copy, now, log, signRecord, sealRecord });
    this.#secrets = new Secrets({ etcd, lease: () => this.#lease() });
  }

  /**
   * Decide something. After an unknown outcome the same draft returns the entry that the first call made, and
   * another draft is refused with STALE_DECISION: it was planned without knowing of that entry. With `epoch`,
   * that of the lease under which it was planned, it is refused with LEASE_LOST under any other: a plan that
   * was made before the lease went to somebody and came back is out of date.
   */
  open(draft: Draft, planned: { readonly epoch?: number } = {}): Promise<Entry> {
    // Now, not in its turn: a call before it in the queue may find what its planner could not know.
    const known = this.#openedLate;
    return this.#enqueue(async () => {
      if (planned.epoch !== undefined && planned.epoch !== this.#lease().epoch) {
        throw new MicrocephError(
          "LEASE_LOST",
          `the decision was discarded, because a new leader was elected after it was planned (in lease epoch ${planned.epoch})`,
        );
      }
      const { kind, body, agent, reason } = draft;
      const record: RecordDraft = { event: "open", entry: null, kind, body, agent, result: null, reason };
      return this.#write(null, () => {
        const late = this.#openedLate;
        return late === null || late === known ? record : this.#openedBefore(late, draft);
      });
    });
  }

  /** Record, before it is sent, that the entry's agent may have it. Idempotent. */
  handed(id: EntryId): Promise<Entry> {
    return this.#change(id, (entry) => (entry.handed ? null : change(entry, "handed", null, "")));
  }

  /** Give one open entry a new number: its agent has obeyed a later one. */
  restamp(id: EntryId): Promise<Entry> {
    return this.#change(id, (entry) =>
      change(
        entry,
        "restamp",
        null,
        "the decision was renumbered, because the node that executes it had already accepted a decision with a higher number",
      ),
    );
  }

  /**
   * End an entry. Idempotent; STALE_DECISION when it has ended the other way. Throws CANCEL_NOT_ACKNOWLEDGED
   * for abandoning a handed entry without its agent's promise, unless that agent is gone for good.
   */
  close(id: EntryId, state: "done" | "abandoned", closing: CloseOptions): Promise<Entry> {
    return this.#enqueue(() =>
      this.#write(id, ({ entry }) => {
        if (!entry) throw unknownEntry(id);
        if (entry.state === state) return entry;
        if (entry.state !== "open") {
          throw new MicrocephError("STALE_DECISION", `decision ${id} is already ${entry.state}`);
        }
        if (state === "done") return change(entry, "done", closing.result ?? null, closing.reason);
        const cancelAcknowledged = closing.cancelAcknowledged ?? false;
        const agentGone = closing.agentGone ?? false;
        if (mustBeAcknowledged(entry) && !cancelAcknowledged && !agentGone) {
          throw new MicrocephError(
            "CANCEL_NOT_ACKNOWLEDGED",
            `decision ${id} cannot be cancelled yet, because the node that executes it has not acknowledged the cancellation`,
            {
              data: { entry: id, agent: entry.agent },
            },
          );
        }
        const result = { cancelAcknowledged, ...(agentGone ? { agentGone } : {}) };
        return change(entry, "abandoned", result, closing.reason);
      }),
    );
  }

  /**
   * First thing under a new lease: bring the copy up to date and give every open entry a new number, so that
   * what an earlier holder has sent is overtaken. @returns the open entries, oldest first
   */
  restampOpen(): Promise<Entry[]> {
    return this.#enqueue(async () => {
      const { etcd, copy } = this.#deps;
      const lease = this.#lease();
      await this.#writer.settle();
      await catchUp(etcd, copy);
      const before = await this.#openEntries();
      const entries: Entry[] = [];
      for (const stored of before) entries.push(await this.#restampUnder(lease, stored));
      // Even with nothing to stamp the lease must have been ours when the entries were read.
      await this.#writer.read(lease, null);
      this.#readyEpoch = lease.epoch;
      return entries;
    });
  }

  /**
   * Linearizable: is the entry open under exactly this number? Any voter may ask, with or without the lease.
   * Throws without a majority, and then nothing irreversible may be done.
   */
  async confirm(id: EntryId, number: DecisionNumber, signal?: AbortSignal): Promise<boolean> {
    const { etcd, copy } = this.#deps;
    const options = signal ? { signal } : {};
    const isOpen = (entry: Entry | undefined): boolean =>
      entry?.state === "open" && sameNumber(entry.number, number);
    const isOpenInEtcd = async (): Promise<boolean> => {
      const [kv] = (await etcd.range(entryKey(id), options)).kvs;
      return isOpen(kv && decodeEntry(kv.value).entry);
    };
    const answer = await isOpenInEtcd();
    if (answer === isOpen(copy.entry(id))) return answer;
    // Either the copy is behind, or etcd's value is damaged. The caller asks another voter after an error.
    await catchUp(etcd, copy, options);
    if (!isOpen(copy.entry(id))) return false;
    if (answer || (await isOpenInEtcd())) return true;
    throw damagedError(entryKey(id));
  }

  /** Fenced by the lease as decisions are. */
  putSecret(name: string, value: Json): Promise<void> {
    return this.#secrets.put(name, value);
  }

  /** The secret as it is, or, when there is none, as `make` makes it now; made once, whoever asks. */
  ensureSecret(name: string, make: () => Json | Promise<Json>): Promise<Json> {
    return this.#secrets.ensure(name, make);
  }

  /** Linearizable, with or without the lease. */
  getSecret(name: string): Promise<Json | undefined> {
    return this.#secrets.get(name);
  }

  #change(id: EntryId, plan: (entry: Entry) => RecordDraft | null): Promise<Entry> {
    return this.#enqueue(() =>
      this.#write(id, ({ entry }) => {
        if (!entry) throw unknownEntry(id);
        if (entry.state !== "open") {
          throw new MicrocephError("STALE_DECISION", `decision ${id} is ${entry.state}`);
        }
        return plan(entry) ?? entry;
      }),
    );
  }

  /** Read, plan, write; again while the head moves. The plan may find that there is nothing to write. */
  async #write(
    id: EntryId | null,
    plan: (view: View) => RecordDraft | Entry | Promise<Entry>,
  ): Promise<Entry> {
    const lease = this.#lease();
    if (this.#readyEpoch !== lease.epoch) {
      throw new MicrocephError(
        "NOT_READY",
        "the new leader cannot make changes until it has taken over the unfinished decisions of the previous leader",
      );
    }
    for (let round = 0; round < maxWriteAttempts; round += 1) {
      const view = await this.#writer.read(lease, id);
      // After the read: a record that was given up is then either found here, or moves the head under the write.
      const late = await this.#writer.settle();
      if (late?.event === "open") this.#openedLate = late;
      if (late) continue;
      const planned = await plan(view);
      if (!("event" in planned)) return planned;
      const written = await this.#writer.write(lease, view, planned);
      if (written !== "overtaken") return written;
    }
    throw new MicrocephError(
      "NO_QUORUM",
      "the decision could not be recorded, because every attempt conflicted with another write to the decision journal",
    );
  }

  async #openedBefore(late: JournalRecord, draft: Draft): Promise<Entry> {
    const requested = canonicalJson([draft.kind, draft.body, draft.agent]);
    if (canonicalJson([late.kind, late.body, late.agent]) === requested) {
      const { entry } = await this.#writer.read(this.#lease(), late.entry);
      if (entry) return entry;
    }
    throw new MicrocephError(
      "STALE_DECISION",
      `the leader must plan this change again, because an earlier write that had timed out (decision ${late.entry}) has succeeded after all`,
      {
        data: { entry: late.entry },
      },
    );
  }

  async #restampUnder(lease: Lease, stored: StoredEntry): Promise<Entry> {
    const { id } = stored.entry;
    for (let round = 0; round < maxWriteAttempts; round += 1) {
      const view = await this.#writer.read(lease, id);
      const { entry } = view;
      if (entry?.state !== "open") throw unknownEntry(id);
      if (view.stampedUnder === lease.epoch) return entry;
      const draft = change(entry, "restamp", null, "taken over by a new leader");
      const written = await this.#writer.write(lease, view, draft);
      if (written !== "overtaken") return written;
    }
    throw new MicrocephError("NO_QUORUM", `the new leader could not take over decision ${id}`);
  }

  async #openEntries(): Promise<StoredEntry[]> {
    const { kvs } = await this.#deps.etcd.range(entryPrefix, { prefix: true });
    return kvs
      .map((kv) => decodeEntry(kv.value))
      .sort((a, b) => compareNumbers(a.entry.number, b.entry.number));
  }

  #lease(): Lease {
    const lease = this.#deps.lease.held();
    if (!lease) throw new MicrocephError("LEASE_LOST", "this node does not hold the leader lease");
    return lease;
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#queue.then(work);
    this.#queue = turn.catch(() => undefined);
    return turn;
  }
}

function change(
  entry: Entry,
  event: "restamp" | "handed" | "done" | "abandoned",
  result: Json,
  reason: string,
): RecordDraft {
  return { event, entry, kind: entry.kind, body: null, agent: entry.agent, result, reason };
}

function unknownEntry(id: EntryId): MicrocephError {
  return new MicrocephError("NOT_FOUND", `the decision journal has no open decision ${id}`, {
    data: { entry: id },
  });
}
