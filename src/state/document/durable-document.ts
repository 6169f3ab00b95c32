import * as Automerge from "@automerge/automerge";
import type { Logger } from "pino";
import { messageOf } from "#errors/microceph-error.ts";
import type { ClusterId } from "#ids/ids.ts";
import type { LocalStore } from "../store/local-store.ts";
import {
  apply,
  assemble,
  type Edit,
  emptyDocument,
  hasAborted,
  type Root,
  valuesIn,
} from "./automerge-map.ts";
import { boundedSyncMessage } from "./bounded-sync.ts";
import { DocumentStorage, type StoredDocument } from "./document-storage.ts";
import type { EntrySource } from "./entries.ts";
import { firstEpoch } from "./initial-change.ts";

/** This node's side of Automerge's sync protocol with one peer. A session does not need to be closed. */
export interface SyncSession {
  /** The next message for the other side, or null if there is nothing to send until a message arrives. */
  next(): Uint8Array | null;
  /**
   * Applies a message from the other side. Its changes are durable when this returns. "refused" means that the message
   * is damaged or contradicts the local history. After "refused" or an error (DISK_FULL), the session must not be used
   * again.
   */
  receive(message: Uint8Array): "changed" | "same" | "refused";
}

export interface DurableDeps {
  readonly store: LocalStore;
  readonly now: () => number;
  readonly log: Logger;
  /** `keys` lists every key whose values may have changed. If it is undefined, any key may have changed. */
  readonly onChange: (local: boolean, keys?: readonly string[]) => void;
  /** Called if Automerge's WebAssembly module has crashed. No document can be used in this process after that. */
  readonly onAbort?: (error: unknown) => void;
}

/**
 * The initial content of a new document epoch. `edits` are applied to `snapshot`, which comes from another member, or
 * to an empty document if there is no snapshot.
 */
interface EpochStart {
  readonly epoch: number;
  readonly snapshot?: Uint8Array;
  readonly edits: readonly Edit[] | ((snapshot: EntrySource) => readonly Edit[]);
}

/**
 * The maximum number of edits per Automerge commit. Large commits can make the sync protocol send the whole document
 * instead of only the missing commits.
 */
const editsPerCommit = 8;
const mostInspectedChanges = 20;
/**
 * The document is stored as a snapshot followed by a log of changes. A new snapshot replaces the log after
 * `writesPerSnapshot` writes, or once the log is larger than both `bytesPerSnapshot` and the current snapshot.
 */
const writesPerSnapshot = 256;
const bytesPerSnapshot = 1024 * 1024;

/**
 * A flat Automerge map of strings that is stored on disk. Every change, local or remote, is durable before the call
 * that applies the change returns.
 *
 * The Automerge actor ID is new each time the map is opened. Otherwise a node whose disk was rolled back could reuse a
 * sequence number for a different change.
 */
export class DurableDocument {
  readonly #storage: DocumentStorage;
  readonly #now: () => number;
  readonly #log: Logger;
  readonly #onChange: DurableDeps["onChange"];
  readonly #onAbort: DurableDeps["onAbort"];
  #doc: Automerge.Doc<Root>;
  #epoch = firstEpoch;
  #refetching = false;

  /**
   * Opens the stored document, or creates an empty document. With `refetch`, a newly created document is marked as
   * incomplete until it has been fetched from other members.
   */
  constructor(options: { cluster: ClusterId; refetch?: boolean }, deps: DurableDeps) {
    this.#storage = new DocumentStorage(deps.store, options.cluster);
    this.#now = deps.now;
    this.#log = deps.log;
    this.#onChange = deps.onChange;
    this.#onAbort = deps.onAbort;
    const stored = this.#storage.load();
    if (stored === undefined) {
      this.#refetching = options.refetch ?? false;
      this.#doc = emptyDocument();
      this.#saveSnapshot();
    } else {
      this.#refetching = stored.refetching;
      this.#doc = this.#restore(stored);
    }
  }

  get epoch(): number {
    return this.#epoch;
  }

  /**
   * Whether this node's copy of the document is incomplete, for example because stored content was lost. The flag is
   * cleared by the first complete sync with a member that has the document.
   */
  get refetching(): boolean {
    return this.#refetching;
  }

  beginRefetch(): void {
    this.#storage.setRefetching(true);
    this.#refetching = true;
  }

  endRefetch(): void {
    if (!this.#refetching) return;
    this.#storage.setRefetching(false);
    this.#refetching = false;
  }

  heads(): string[] {
    return [...this.#call(() => Automerge.getHeads(this.#doc))].sort();
  }

  /** Whether the document contains all these changes, given as hashes in hex. */
  hasHeads(heads: readonly string[]): boolean {
    return this.#call(() => Automerge.hasHeads(this.#doc, [...heads]));
  }

  /** Bytes on disk. */
  storedBytes(): number {
    const { snapshot, changes } = this.#storage.sizes;
    return snapshot + changes;
  }

  changeCount(): number {
    return this.#call(() => Automerge.stats(this.#doc).numChanges);
  }

  /** The hashes of the changes after these heads, in dependency order. */
  changesSince(heads: readonly string[]): string[] {
    return this.#call(() => Automerge.getChangesMetaSince(this.#doc, [...heads]).map(({ hash }) => hash));
  }

  inspect(hash: string): Automerge.DecodedChange {
    const change = this.#call(() => Automerge.inspectChange(this.#doc, hash));
    if (change === null) throw new RangeError(`the document has no change ${hash}`);
    return change;
  }

  keys(): string[] {
    return Object.keys(this.#doc).sort();
  }

  /**
   * All values of a key. A key has several values if nodes wrote it concurrently. The first value is the one that
   * Automerge picks as the winner, which is the same on every node.
   */
  values(key: string): unknown[] {
    return this.#call(() => valuesIn(this.#doc, key));
  }

  /** Applies edits in small commits, with one durable write. Returns whether anything changed. Throws DISK_FULL. */
  change(edits: readonly Edit[]): boolean {
    const time = Math.floor(this.#now() / 1000);
    return this.#advance(true, (doc) => {
      let next = doc;
      for (let at = 0; at < edits.length; at += editsPerCommit) {
        next = Automerge.change(next, { time }, (root) => apply(root, edits.slice(at, at + editsPerCommit)));
      }
      return next;
    });
  }

  /**
   * Starts a new document epoch, which replaces the document and its history. The listener `onChange` is not called. If
   * this method throws, the document is unchanged.
   *
   * The caller supplies `transaction`. That callback receives a function that stores the new document, and must run the
   * function inside a database transaction.
   */
  begin({ epoch, snapshot, edits }: EpochStart, transaction: (store: () => void) => void): void {
    const doc = this.#call(() => {
      const start = snapshot === undefined ? emptyDocument() : Automerge.load<Root>(snapshot);
      const source = { keys: () => Object.keys(start), values: (key: string) => valuesIn(start, key) };
      const made = typeof edits === "function" ? edits(source) : edits;
      return Automerge.change(start, { time: Math.floor(this.#now() / 1000) }, (root) => apply(root, made));
    });
    try {
      const saved = this.#call(() => Automerge.save(doc));
      transaction(() => this.#storage.replace({ epoch, refetching: this.#refetching, snapshot: saved }));
    } catch (error) {
      Automerge.free(doc);
      // The transaction was rolled back, so reload the storage's cached counts of rows and bytes.
      this.#storage.load();
      throw error;
    }
    Automerge.free(this.#doc);
    this.#doc = doc;
    this.#epoch = epoch;
  }

  /** Frees the document's memory in WebAssembly, which the garbage collector does not count. */
  close(): void {
    this.#call(() => Automerge.free(this.#doc));
  }

  /** Serialises the whole document. */
  save(): Uint8Array {
    return this.#call(() => Automerge.save(this.#doc));
  }

  session(): SyncSession {
    let state = this.#call(() => Automerge.initSyncState());
    const { epoch } = this;
    return {
      next: () => {
        if (epoch !== this.#epoch) return null;
        const [after, message] = this.#call(() => boundedSyncMessage(this.#doc, state));
        state = after;
        return message;
      },
      receive: (message) => {
        // Refuse the message if a new document epoch has begun since this sync session started. The message's changes
        // belong to the earlier epoch, and would bring back the history that the compaction has discarded.
        if (epoch !== this.#epoch) return "refused";
        try {
          this.#call(() => Automerge.decodeSyncMessage(message));
        } catch {
          return "refused";
        }
        let refused = false;
        const changed = this.#advance(
          false,
          (doc) => {
            try {
              const [next, after] = Automerge.receiveSyncMessage(doc, state, message);
              state = after;
              return next;
            } catch (error) {
              // Automerge rejects changes that contradict the local history, for example a change that has the same
              // actor and sequence number as a different local change.
              this.#log.warn(
                { error: messageOf(error) },
                "could not merge another node's changes into the cluster's shared configuration",
              );
              refused = true;
              throw error;
            }
          },
          () => refused,
        );
        if (refused) return "refused";
        return changed ? "changed" : "same";
      },
    };
  }

  /** Every call into Automerge goes through here, so that an abort is noticed even if the caller catches the error. */
  #call<Result>(call: () => Result): Result {
    try {
      return call();
    } catch (error) {
      if (hasAborted(error)) this.#onAbort?.(error);
      throw error;
    }
  }

  /**
   * Applies `step` to the document and stores the result. If either fails, the document in memory is reloaded from
   * disk.
   */
  #advance(
    local: boolean,
    step: (doc: Automerge.Doc<Root>) => Automerge.Doc<Root>,
    expected: () => boolean = () => false,
  ): boolean {
    const before = this.heads();
    try {
      const doc = this.#call(() => step(this.#doc));
      const bytes = this.#call(() => Automerge.saveIncremental(doc));
      if (bytes.length > 0) this.#storage.append(bytes);
      this.#doc = doc;
      if (bytes.length === 0) return false;
    } catch (error) {
      this.#reload();
      if (expected()) return false;
      throw error;
    }
    this.#compactIfDue();
    this.#onChange(local, this.#keysChangedSince(before));
    return true;
  }

  /** Undefined if finding the keys would cost more than reading all keys again. */
  #keysChangedSince(heads: readonly string[]): string[] | undefined {
    const changes = this.changesSince(heads);
    if (changes.length > mostInspectedChanges) return undefined;
    const operations = changes.flatMap((hash) => this.inspect(hash).ops);
    return operations.every(({ obj }) => obj === "_root") ? operations.map(({ key }) => key) : undefined;
  }

  #reload(): void {
    const stored = this.#storage.load();
    if (stored === undefined) return;
    const former = this.#doc;
    this.#doc = this.#restore(stored);
    this.#call(() => Automerge.free(former));
    // Only a damaged document can differ from the state before the failed change.
    if (this.#refetching) this.#onChange(false);
  }

  #restore(stored: StoredDocument): Automerge.Doc<Root> {
    const { doc, damage } = this.#call(() => assemble(stored));
    // Trust the stored number of the document epoch only if the snapshot's checksum is correct, because that checksum
    // also covers the number. The first epoch encodes entries differently from later epochs, so a wrong number could
    // make this node misread the entries.
    const knowsEpoch = stored.epoch >= firstEpoch && stored.chunks[0]?.isIntact === true;
    this.#epoch = knowsEpoch ? stored.epoch : firstEpoch;
    if (damage.length === 0 && knowsEpoch) return doc;
    const reason = damage[0] ?? `there is no epoch ${stored.epoch}`;
    this.#log.warn(
      { reason, pieces: damage.length },
      "this node's copy of the cluster's shared configuration is damaged; fetching the configuration from the other members",
    );
    this.#storage.copyAside(reason, new Date(this.#now()).toISOString());
    this.#refetching = true;
    this.#doc = knowsEpoch ? doc : emptyDocument();
    this.#saveSnapshot();
    return this.#doc;
  }

  #compactIfDue(): void {
    const { snapshot, writes, changes } = this.#storage.sizes;
    // The size threshold for a new snapshot grows with the current snapshot, so that a large document is not rewritten
    // after every few changes.
    if (writes < writesPerSnapshot && changes < Math.max(bytesPerSnapshot, snapshot)) return;
    try {
      this.#saveSnapshot();
    } catch (error) {
      // Do not throw, because the change that triggered this snapshot is already on disk. Only the snapshot is
      // postponed.
      this.#log.warn(
        { error: messageOf(error) },
        "could not save a snapshot of the cluster's shared configuration; retrying after the next change",
      );
    }
  }

  #saveSnapshot(): void {
    this.#storage.replace({ epoch: this.epoch, refetching: this.#refetching, snapshot: this.save() });
  }
}
