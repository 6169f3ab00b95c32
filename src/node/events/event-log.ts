import type { Logger } from "pino";
import type { EventData, EventType, MeshEvent } from "#api/contract/events.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { EventRing, StoredEvent } from "#state/store/event-ring.ts";

export interface EventLogDeps {
  readonly ring: EventRing;
  /** PeerId of this node. */
  readonly self: string;
  readonly now: () => number;
  readonly log: Logger;
}

/** Optional properties of an emitted event. */
export interface EmitOptions {
  /** The node that observed the event, and the time. The defaults are this node and now. */
  readonly node?: string;
  readonly at?: string;
  /** True if this node relays the event to the other members. The field keeps the name `told`, because it is stored. */
  readonly told?: boolean;
}

/** An event that has no sequence number yet. */
export type NewEvent = {
  readonly [T in EventType]: { readonly type: T; readonly data: EventData<T>; readonly node?: string };
}[EventType];

/** The delay before events are written to disk. All events within the delay share one transaction. */
const flushMs = 100;
/**
 * The log reserves this many event sequence numbers with one write to disk, so that no number is reused after a crash.
 */
const block = 1_000;
/** This many of the newest events are served from memory. */
const maxInMemory = 512;
const batchLimit = 2_048;

/**
 * This node's event stream. Events are numbered, persist across restarts and can be replayed. They are only
 * hints: correctness never depends on receiving an event.
 */
export class EventLog {
  readonly #deps: EventLogDeps;
  readonly #listeners = new Set<(event: MeshEvent) => void>();
  readonly #recent: StoredEvent[] = [];
  readonly #cursors: Map<string, number>;
  readonly #newCursors = new Map<string, number>();
  #unwritten: StoredEvent[] = [];
  #timer: NodeJS.Timeout | undefined;
  #seq: number;
  #reserved: number;
  #emitted = 0;
  #lost = 0;

  constructor(deps: EventLogDeps) {
    this.#deps = deps;
    const { reserved, clean, last } = deps.ring.open();
    this.#cursors = deps.ring.cursors();
    this.#seq = reserved;
    this.#reserved = reserved;
    if (!clean && reserved > last) {
      this.emit("events.gap", { from: last + 1, to: reserved, reason: "crash" });
    }
  }

  emit<T extends EventType>(type: T, data: EventData<T>, options: EmitOptions = {}): MeshEvent {
    this.#seq += 1;
    const { node = this.#deps.self, at = new Date(this.#deps.now()).toISOString() } = options;
    const event = { seq: this.#seq, at, node, type, data } as MeshEvent;
    const stored: StoredEvent = { seq: event.seq, line: JSON.stringify(event), told: options.told ?? false };
    this.#emitted += 1;
    this.#recent.push(stored);
    if (this.#recent.length > maxInMemory) this.#recent.shift();
    this.#unwritten.push(stored);
    // A number must be reserved on disk before a listener sees it, so that it is not reused after a crash.
    if (this.#seq > this.#reserved || this.#unwritten.length >= batchLimit) this.flush();
    else this.#flushSoon();
    for (const listener of this.#listeners) {
      try {
        listener(event);
      } catch {
        // A failing listener must not break the code that emitted the event.
      }
    }
    return event;
  }

  emitAll(events: readonly NewEvent[]): void {
    for (const { type, data, node } of events) this.emit(type, data, node === undefined ? {} : { node });
  }

  /** The sequence number of the newest event. */
  get head(): number {
    return this.#seq;
  }

  counters(): { readonly emitted: number; readonly lost: number } {
    return { emitted: this.#emitted, lost: this.#lost };
  }

  /**
   * The stored position up to which a source of events, such as the journal, has been processed. Undefined if no
   * position is stored under this name.
   */
  cursor(name: string): number | undefined {
    return this.#cursors.get(name);
  }

  /** Sets a cursor. It is written in the same transaction as the events that it covers. */
  setCursor(name: string, value: number): void {
    if (this.#cursors.get(name) === value) return;
    this.#cursors.set(name, value);
    this.#newCursors.set(name, value);
    this.#flushSoon();
  }

  /**
   * The stored events after a sequence number, oldest first. `gap` describes the requested events that are not
   * available.
   */
  read(after: number, limit: number): { readonly gap: MeshEvent | null; readonly events: StoredEvent[] } {
    if (after > this.#seq) {
      const gap = this.#gap(this.#seq + 1, after, "unknown-number", 0);
      return { gap, events: this.#readStored(0, limit) };
    }
    const oldest = this.#oldest();
    const isCut = after + 1 < oldest && after < this.#seq;
    const gap = isCut ? this.#gap(after + 1, oldest - 1, "not-kept", oldest - 1) : null;
    return { gap, events: this.#readStored(after, limit) };
  }

  /**
   * The events with a sequence number above `after`, limited to the events that this node relays to other members.
   * `oldest` is the lowest sequence number that is still stored.
   */
  readRelayed(after: number, limit: number): { readonly oldest: number; readonly events: StoredEvent[] } {
    this.flush();
    return { oldest: this.#oldest(), events: this.#deps.ring.readPublished(after, limit) };
  }

  /** The number of the newest event that this node relays to other members; 0 if no such event is stored. */
  newestRelayed(): number {
    this.flush();
    return this.#deps.ring.newestPublished() ?? 0;
  }

  /** Resolves at the next event, or after `atMostMs`. Throws CANCELLED when the signal aborts. */
  next(signal: AbortSignal, atMostMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (finish: () => void): void => {
        clearTimeout(timer);
        off();
        signal.removeEventListener("abort", cancel);
        finish();
      };
      const cancel = (): void => end(() => reject(new MicrocephError("CANCELLED", "the daemon is stopping")));
      const timer = setTimeout(() => end(resolve), atMostMs);
      const off = this.on(() => end(resolve));
      if (signal.aborted) cancel();
      else signal.addEventListener("abort", cancel);
    });
  }

  on(listener: (event: MeshEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Writes the pending events and cursors to disk. */
  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#unwritten.length === 0 && this.#newCursors.size === 0 && this.#seq <= this.#reserved) return;
    // Only a batch that reserves more numbers waits for the disk, so the reservation is not extended every time.
    const reserved = this.#reserved - this.#seq < block / 2 ? this.#seq + block : this.#reserved;
    const events = this.#unwritten;
    try {
      this.#deps.ring.append({ events, cursors: this.#newCursors, reserved });
      this.#reserved = reserved;
      this.#unwritten = [];
      this.#newCursors.clear();
    } catch (error) {
      // If the disk is full, the stream continues from memory, and the oldest unwritten events are dropped.
      this.#deps.log.warn({ error: messageOf(error) }, "could not write events to disk");
      const surplus = events.length - maxInMemory;
      if (surplus > 0) this.#lost += events.splice(0, surplus).length;
    }
  }

  /** Flushes the log and records a clean shutdown. The local store stays open. */
  close(): void {
    this.flush();
    clearTimeout(this.#timer);
    try {
      this.#deps.ring.close(this.#seq);
    } catch (error) {
      this.#deps.log.warn({ error: messageOf(error) }, "could not write the last events to disk");
    }
  }

  #flushSoon(): void {
    if (this.#timer !== undefined) return;
    this.#timer = setTimeout(() => this.flush(), flushMs);
    this.#timer.unref();
  }

  #oldest(): number {
    return this.#deps.ring.oldest() ?? this.#recent[0]?.seq ?? this.#seq + 1;
  }

  #readStored(after: number, limit: number): StoredEvent[] {
    const first = this.#recent[0]?.seq;
    if (first !== undefined && after + 1 >= first) {
      return this.#recent.filter(({ seq }) => seq > after).slice(0, limit);
    }
    this.flush();
    return this.#deps.ring.read(after, limit);
  }

  /**
   * Creates an `events.gap` event, which tells a client that some events are not available. The gap event is not
   * stored. Its `seq` is chosen so that a read with `since=seq` continues after the gap.
   */
  #gap(from: number, to: number, reason: EventData<"events.gap">["reason"], seq: number): MeshEvent {
    const at = new Date(this.#deps.now()).toISOString();
    return { seq, at, node: this.#deps.self, type: "events.gap", data: { from, to, reason } };
  }
}
