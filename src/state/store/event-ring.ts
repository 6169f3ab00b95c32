import type { LocalStore } from "./local-store.ts";

/** An event as it is stored on disk. `seq` is the event's sequence number among this node's events. */
export interface StoredEvent {
  readonly seq: number;
  /** The event as JSON. */
  readonly line: string;
  /**
   * Whether this node publishes the event to the other members. The field is named after the database column `told`.
   */
  readonly told: boolean;
}

export interface RingBatch {
  readonly events: readonly StoredEvent[];
  /** For each source that events are generated from, by name: the position up to which the source has been read. */
  readonly cursors: ReadonlyMap<string, number>;
  /**
   * The highest sequence number that this run of the daemon may assign. After a crash, the next run continues above
   * this number.
   */
  readonly reserved: number;
}

const reservedKey = "events/reserved";
const cleanKey = "events/clean";

/**
 * Stores this node's most recent events on disk. The events are written in batches, so a crash may lose the last few
 * events. Sequence numbers are reserved on disk in advance, so no number is used twice even after a crash.
 */
export class EventRing {
  readonly #store: LocalStore;
  readonly #limit: number;

  constructor(options: { readonly limit: number }, deps: { readonly store: LocalStore }) {
    this.#limit = options.limit;
    this.#store = deps.store;
  }

  /**
   * Creates the tables. Returns the highest reserved sequence number (`reserved`), the sequence number of the newest
   * stored event (`last`), and whether the previous run of the daemon shut down cleanly.
   */
  open(): { readonly reserved: number; readonly clean: boolean; readonly last: number } {
    const { db } = this.#store;
    db.exec(
      "CREATE TABLE IF NOT EXISTS events (seq INTEGER PRIMARY KEY, told INTEGER NOT NULL, line TEXT NOT NULL) STRICT;" +
        "CREATE INDEX IF NOT EXISTS events_told ON events (seq) WHERE told = 1;" +
        "CREATE TABLE IF NOT EXISTS event_cursors (name TEXT PRIMARY KEY, value INTEGER NOT NULL) STRICT",
    );
    const reserved = this.#store.get<number>(reservedKey) ?? 0;
    const last = this.#number("SELECT max(seq) AS n FROM events") ?? 0;
    return { reserved, clean: this.#store.get<boolean>(cleanKey) ?? reserved === 0, last };
  }

  append(batch: RingBatch): void {
    const { db } = this.#store;
    this.#store.transaction(() => {
      const insert = db.prepare("INSERT OR REPLACE INTO events (seq, told, line) VALUES (?, ?, ?)");
      for (const { seq, told, line } of batch.events) insert.run(seq, told ? 1 : 0, line);
      const cursor = db.prepare("INSERT OR REPLACE INTO event_cursors (name, value) VALUES (?, ?)");
      for (const [name, value] of batch.cursors) cursor.run(name, value);
      // Trim by count instead of by sequence number, because the numbers may have gaps.
      db.prepare(
        "DELETE FROM events WHERE seq <= (SELECT seq FROM events ORDER BY seq DESC LIMIT 1 OFFSET ?)",
      ).run(this.#limit);
      this.#store.put(reservedKey, batch.reserved);
      this.#store.put(cleanKey, false);
    });
  }

  /** Records a clean shutdown, which frees the reserved numbers above `last`. */
  close(last: number): void {
    this.#store.transaction(() => {
      this.#store.put(reservedKey, last);
      this.#store.put(cleanKey, true);
    });
  }

  /** The events after a sequence number, oldest first. */
  read(after: number, limit: number): StoredEvent[] {
    return this.#rows("SELECT seq, told, line FROM events WHERE seq > ? ORDER BY seq LIMIT ?", after, limit);
  }

  /** Like `read`, but returns only the events that this node publishes to the other members. */
  readPublished(after: number, limit: number): StoredEvent[] {
    const sql = "SELECT seq, told, line FROM events WHERE told = 1 AND seq > ? ORDER BY seq LIMIT ?";
    return this.#rows(sql, after, limit);
  }

  /** The sequence number of the oldest stored event, or null if there is none. */
  oldest(): number | null {
    return this.#number("SELECT min(seq) AS n FROM events");
  }

  /** The sequence number of the newest published event, or null if none is stored. */
  newestPublished(): number | null {
    return this.#number("SELECT max(seq) AS n FROM events WHERE told = 1");
  }

  cursors(): Map<string, number> {
    const rows = this.#store.db.prepare("SELECT name, value FROM event_cursors").all();
    return new Map(rows.map((row) => [String(row.name), Number(row.value)]));
  }

  #rows(sql: string, after: number, limit: number): StoredEvent[] {
    return this.#store.db
      .prepare(sql)
      .all(after, limit)
      .map((row) => ({
        seq: Number(row.seq),
        line: String(row.line),
        told: row.told === 1,
      }));
  }

  #number(sql: string): number | null {
    const n = this.#store.db.prepare(sql).get()?.n;
    return typeof n === "number" ? n : null;
  }
}
