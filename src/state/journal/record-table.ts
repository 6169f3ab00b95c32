import type { StatementSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import type { LocalStore } from "../store/local-store.ts";
import { withStoreErrors } from "../store/store-errors.ts";
import { hashOf, parseRecordText } from "./record.ts";
import type { JournalRecord } from "./types.ts";

/**
 * The table of journal records in the local store. Each row has the record's hash, which also serves as its checksum.
 */
export class RecordTable {
  readonly #store: LocalStore;
  readonly #statements = new Map<string, StatementSync>();

  constructor(store: LocalStore) {
    this.#store = store;
  }

  create(): void {
    this.#run(() =>
      this.#store.db.exec(
        "CREATE TABLE IF NOT EXISTS journal (revision INTEGER PRIMARY KEY, hash TEXT NOT NULL, record TEXT NOT NULL) STRICT",
      ),
    );
  }

  insert(record: JournalRecord, hash: string): void {
    this.#run(() =>
      this.#statement("INSERT INTO journal (revision, hash, record) VALUES (?, ?, ?)").run(
        record.revision,
        hash,
        JSON.stringify(record),
      ),
    );
  }

  deleteFrom(revision: number): number {
    return this.#run(() =>
      Number(this.#statement("DELETE FROM journal WHERE revision >= ?").run(revision).changes),
    );
  }

  read(after: number, limit: number): JournalRecord[] {
    return this.#run(() => this.texts(after, limit).map((text) => JSON.parse(text) as JournalRecord));
  }

  texts(after: number, limit: number): string[] {
    return this.#run(() =>
      this.#statement("SELECT record FROM journal WHERE revision > ? ORDER BY revision LIMIT ?")
        .all(after, limit)
        .map((row) => String(row.record)),
    );
  }

  hashAt(revision: number): string | undefined {
    return this.#run(() => {
      const row = this.#statement("SELECT hash FROM journal WHERE revision = ?").get(revision);
      return row === undefined ? undefined : String(row.hash);
    });
  }

  /** Like `read`, but stops before the first record that is missing, unreadable or does not match its hash. */
  readSound(after: number, limit: number): JournalRecord[] {
    const rows = this.#run(() =>
      this.#statement(
        "SELECT revision, hash, record FROM journal WHERE revision > ? ORDER BY revision LIMIT ?",
      ).all(after, limit),
    );
    const records: JournalRecord[] = [];
    let previous = this.hashAt(after) ?? "";
    for (const row of rows) {
      const record = parseRecordText(String(row.record));
      if (record?.revision !== after + records.length + 1 || row.revision !== record.revision) break;
      if (record.previous !== previous || hashOf(record) !== row.hash) break;
      records.push(record);
      previous = String(row.hash);
    }
    return records;
  }

  /** A checksum of the stored bytes of the rows from the revision `first` to the revision `last`. */
  checksum(first: number, last: number): number {
    const bytes = this.#run(
      () =>
        this.#statement(
          "SELECT CAST(group_concat(record, hash) AS BLOB) AS bytes FROM journal WHERE revision BETWEEN ? AND ?",
        ).get(first, last)?.bytes,
    );
    // Each hash precedes its record as the separator, which the first row does not have.
    return crc32(bytes instanceof Uint8Array ? bytes : "", crc32(this.hashAt(first) ?? ""));
  }

  #statement(sql: string): StatementSync {
    return this.#statements.getOrInsertComputed(sql, () => this.#store.db.prepare(sql));
  }

  #run<T>(work: () => T): T {
    return withStoreErrors(this.#store.path, work);
  }
}
