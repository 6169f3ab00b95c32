import type { Logger } from "pino";
import { MicrocephError } from "#errors/microceph-error.ts";
import { canonicalJson } from "#ids/canonical-json.ts";
import type { ClusterId, EntryId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { type InOrder, oneAtATime } from "#process/one-at-a-time.ts";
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
import { type DecisionNumber, type Draft, type Entry, type JournalRecord, permitKind } from "./types.ts";

export interface DeciderOptions {
  readonly cluster: ClusterId;
  /**
   * The lowest generation in which new records are written. It is 1 in a new cluster. If the journal in etcd already
   * has a higher generation, the higher generation is used.
   */
  readonly generation: number;
}

export interface DeciderDeps<Key> {
  readonly etcd: EtcdApi;
  readonly lease: { held(): Lease | null };
  readonly clusterKey: () => Key;
  /** The mesh's `signWithClusterKey`. */
  readonly sign: Sign<Key>;
  /**
   * Signs a record's text with the cluster's successor key. While the cluster has no successor key, the function is
   * absent or returns null.
   */
  readonly seal?: (text: string) => Promise<string | null>;
  /** This node's copy of the journal. Each record is added to it before the call that wrote the record returns. */
  readonly copy: RecordSink;
  /** Epoch milliseconds. */
  readonly now: () => number;
  readonly log: Logger;
}

export interface CloseOptions {
  readonly result?: Json;
  readonly reason: string;
  /** True if the agent has durably promised not to execute the decision. */
  readonly cancelAcknowledged?: boolean;
  /**
   * True if the decision may be abandoned without the agent's promise not to execute it. That is the case if the
   * agent's node was removed, or is unreachable and has been declared dead or lost.
   */
  readonly agentGone?: boolean;
}

/**
 * The maximum number of attempts to write a journal record. An attempt fails if another record is appended between
 * reading the journal's head and writing. While this node holds the lease, such a record can come only from one of this
 * node's own earlier calls.
 */
const maxWriteAttempts = 5;

/**
 * Writes decisions to the journal, one record at a time, while this node is the leader.
 *
 * The write methods throw LEASE_LOST if this node does not hold the lease. They throw NOT_READY until `restampOpen` has
 * run under the current lease. After NO_QUORUM or DEADLINE_EXCEEDED, the record may or may not have been written. The
 * caller can safely repeat the same call, which takes effect only once.
 */
export class Decider<Key = unknown> {
  readonly #deps: DeciderDeps<Key>;
  readonly #writer: JournalWriter;
  readonly #secrets: Secrets;
  /** The lease epoch in which `restampOpen` last completed. Writes are refused under any other lease. */
  #readyEpoch: number | null = null;
  /**
   * The most recent `open` record that reached etcd although the call that wrote it had failed, for example by timing
   * out.
   */
  #openedLate: JournalRecord | null = null;
  readonly #enqueue: InOrder = oneAtATime();

  constructor(options: DeciderOptions, deps: DeciderDeps<Key>) {
    const { etcd, copy, now, log, sign, clusterKey } = deps;
    this.#deps = deps;
    const signRecord = (text: string): string => sign(clusterKey(), recordDomain, text);
    const sealRecord = async (text: string): Promise<string | null> => (await deps.seal?.(text)) ?? null;
    this.#writer = new JournalWriter(options, { etcd, copy, now, log, signRecord, sealRecord });
    this.#secrets = new Secrets({ etcd, lease: () => this.#lease() });
  }

  /**
   * Opens a decision.
   *
   * An earlier call may have failed although its record reached etcd, for example after a timeout. If this call
   * discovers such a record and has the same draft, it returns the decision that the record opened. If the draft is
   * different, this call throws STALE_DECISION, because the draft was planned without knowledge of that decision.
   *
   * `planned.epoch` is the lease epoch in which the draft was planned. Under any other lease, the call throws
   * LEASE_LOST, because another leader may have made decisions in between.
   */
  open(draft: Draft, planned: { readonly epoch?: number } = {}): Promise<Entry> {
    // `#openedLate` is the last `open` record that reached etcd although its write had seemed to fail. Remember its
    // current value, which the planner of this draft could know about. While this call waits in the queue, another such
    // record may be discovered. The draft was then planned from outdated information.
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

  /** Records that the decision's agent may have received the task. Call this before sending the task. Idempotent. */
  handed(id: EntryId): Promise<Entry> {
    return this.#change(id, (entry) => (entry.handed ? null : change(entry, "handed", null, "")));
  }

  /**
   * Gives an open decision a new, higher number. Use this if the agent refuses the task because it has already accepted
   * a task with a higher number.
   */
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
   * Closes an entry. Idempotent, but throws STALE_DECISION if the entry was closed with the other state. Abandoning an
   * entry that was handed to its agent throws CANCEL_NOT_ACKNOWLEDGED, unless the agent has promised not to execute it
   * or is permanently gone.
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
   * A new leader must call this before any other write. It brings this node's copy of the journal up to date, and gives
   * every open decision a new number. The new numbers supersede all tasks that an earlier leader has sent.
   * @returns the open entries, oldest first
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
      // Confirm that this node still held the lease when it read the entries. If there was no entry to renumber, no
      // write has checked the lease.
      await this.#writer.read(lease, null);
      this.#readyEpoch = lease.epoch;
      return entries;
    });
  }

  /**
   * Checks with a linearizable read whether the decision is still open and has exactly this number. Any voter may call
   * this method, with or without the lease. Without a quorum the method throws, and the caller must then do nothing
   * irreversible.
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
    // etcd and this node's copy of the journal disagree about whether the decision is open. Either the copy is behind,
    // or the value in etcd is damaged. Update the copy and compare again. If only the copy then shows the decision as
    // open, etcd is damaged. This method then throws, and the caller asks another voter.
    await catchUp(etcd, copy, options);
    if (!isOpen(copy.entry(id))) return false;
    if (answer || (await isOpenInEtcd())) return true;
    throw damagedError(entryKey(id));
  }

  /** Stores a secret. Like a decision, the write succeeds only while this node holds the lease. */
  putSecret(name: string, value: Json): Promise<void> {
    return this.#secrets.put(name, value);
  }

  /**
   * Returns the secret, and first creates it with `make` if it does not exist. Concurrent callers all get the same
   * value.
   */
  ensureSecret(name: string, make: () => Json | Promise<Json>): Promise<Json> {
    return this.#secrets.ensure(name, make);
  }

  /** Reads a secret with a linearizable read. The lease is not required. */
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

  /**
   * Reads the journal's current state, calls `plan` to draft a record, and writes the record. Starts again if another
   * record was appended in between. If `plan` returns an entry instead of a draft, nothing is written.
   */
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
      // An earlier write that timed out may still have reached etcd, so look for its record. This check must come after
      // the read above. A record that arrives after the check then changes the journal's head from what was read, which
      // makes the write below fail safely.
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
      // A permit has no task that a new number could supersede, and it can stay open through many changes of leader.
      if (view.stampedUnder === lease.epoch || entry.kind === permitKind) return entry;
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
