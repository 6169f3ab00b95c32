import { chmodSync, closeSync, constants, existsSync, fchmodSync, fsyncSync, openSync } from "node:fs";
import { dirname } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { crc32 } from "node:zlib";
import type { Json } from "#ids/json.ts";
import { initialFormat } from "#version/formats.ts";
import { checkFormat } from "./newer-store.ts";
import { corrupt, withStoreErrors } from "./store-errors.ts";

/**
 * The schema version of a new database file. `requireFormat` may later raise the file's schema version to the number of
 * a cluster format, so that daemons that do not support that format refuse to open the file.
 */
const firstSchemaVersion = 1;

/** How long a statement waits for another process that holds the file's write lock. */
const busyTimeoutMs = 2_000;

/** Companion files that SQLite keeps beside a database in WAL mode. */
export const companionSuffixes = ["-wal", "-shm"] as const;

/**
 * The node's own durable state, in one SQLite file. Once a write has returned, it survives `kill -9` and a power loss
 * (WAL, synchronous=FULL). Other modules create their own tables in `db`.
 *
 * Throws MicrocephError STATE_CORRUPT (naming the file), DISK_FULL or STATE_TOO_NEW.
 */
export class LocalStore {
  readonly db: DatabaseSync;
  readonly path: string;
  #depth = 0;
  /** The texts that `get` has read since the last change. Nothing but `put` and `delete` writes to their table. */
  #texts = new Map<string, string | undefined>();

  private constructor(path: string, db: DatabaseSync) {
    this.path = path;
    this.db = db;
  }

  /** Opens the file, or creates it with mode 0600, and checks its integrity. */
  static open(path: string): LocalStore {
    return withStoreErrors(path, () => {
      makePrivate(path);
      const db = new DatabaseSync(path, { timeout: busyTimeoutMs });
      try {
        db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA journal_size_limit = 4194304;");
        checkPages(path, db);
        const store = new LocalStore(path, db);
        store.transaction(() => migrate(path, db));
        // Read all values to verify their checksums. SQLite has none of its own, so a flipped bit inside a value passes
        // quick_check.
        store.list("");
        return store;
      } catch (error) {
        db.close();
        throw error;
      }
    });
  }

  /** An object that is replaced whenever a value changes or a transaction ends. */
  get version(): object {
    return this.#texts;
  }

  get<T extends Json>(key: string): T | undefined {
    if (!this.#texts.has(key))
      withStoreErrors(this.path, () => {
        const row = this.db.prepare("SELECT key, value, checksum FROM kv WHERE key = ?").get(key);
        this.#texts.set(key, row && this.#text(row));
      });
    const text = this.#texts.get(key);
    return text === undefined ? undefined : (JSON.parse(text) as T);
  }

  /** Stores a value. If the key already has this value, nothing is written, so the call does not wait for the disk. */
  put(key: string, value: Json): void {
    const text = JSON.stringify(value);
    withStoreErrors(this.path, () => {
      const { changes } = this.db
        .prepare(
          `INSERT INTO kv (key, value, checksum) VALUES (?1, ?2, ?3)
           ON CONFLICT DO UPDATE SET value = ?2, checksum = ?3 WHERE value != ?2 OR checksum != ?3`,
        )
        .run(key, text, checksumOf(key, text));
      if (changes > 0) this.#texts = new Map();
    });
  }

  delete(key: string): void {
    this.#texts = new Map();
    withStoreErrors(this.path, () => this.db.prepare("DELETE FROM kv WHERE key = ?").run(key));
  }

  /** All pairs whose key starts with the prefix, in the order of their keys. */
  list(prefix: string): [string, Json][] {
    return withStoreErrors(this.path, () =>
      this.db
        .prepare("SELECT key, value, checksum FROM kv WHERE key >= ? AND key < ? ORDER BY key")
        .all(prefix, `${prefix}\u{10FFFF}`)
        .map((row) => [String(row.key), JSON.parse(this.#text(row)) as Json]),
    );
  }

  /**
   * Runs the synchronous function `fn` atomically. A nested transaction is part of the outer one, but if it throws,
   * only its own writes are undone.
   */
  transaction<T>(fn: () => T): T {
    return withStoreErrors(this.path, () => {
      const name = `level${this.#depth}`;
      const inner = this.#depth > 0;
      this.db.exec(inner ? `SAVEPOINT ${name}` : "BEGIN IMMEDIATE");
      this.#depth += 1;
      try {
        const result = fn();
        if (result instanceof Promise) throw new TypeError("a transaction's function must be synchronous");
        this.db.exec(inner ? `RELEASE ${name}` : "COMMIT");
        return result;
      } catch (error) {
        // SQLite may already have rolled back, for example on a full disk.
        if (this.db.isTransaction) this.db.exec(inner ? `ROLLBACK TO ${name}; RELEASE ${name}` : "ROLLBACK");
        throw error;
      } finally {
        this.#depth -= 1;
        this.#texts = new Map();
      }
    });
  }

  /**
   * Runs the synchronous function `fn`, whose writes do not wait for the disk. They survive `kill -9`, but a power loss
   * can undo them until the kernel or the next ordinary write has flushed the file. Use this for frequent writes that can
   * be lost: a flush blocks the whole daemon, and takes seconds on a slow disk. Inside a transaction, it has no effect.
   */
  withoutFlush<T>(fn: () => T): T {
    if (this.#depth > 0) return fn();
    const before = Number(this.db.prepare("PRAGMA synchronous").get()?.synchronous);
    this.db.exec("PRAGMA synchronous = NORMAL");
    try {
      return fn();
    } finally {
      this.db.exec(`PRAGMA synchronous = ${before}`);
    }
  }

  /** The cluster format that a version of the daemon must support to open this file. */
  requiredFormat(): number {
    return withStoreErrors(this.path, () => Math.max(schemaVersion(this.path, this.db), initialFormat));
  }

  /**
   * Marks the file, so that any version of the daemon that does not support `format` refuses to open it
   * (STATE_TOO_NEW). The required format is never lowered. If a transaction is open, the mark is written as part of
   * that transaction.
   */
  requireFormat(format: number): void {
    if (format <= this.requiredFormat()) return;
    withStoreErrors(this.path, () => this.db.prepare("INSERT INTO schema (version) VALUES (?)").run(format));
  }

  /** Closes the database. Calling this method again does nothing. */
  close(): void {
    this.#texts = new Map();
    if (this.db.isOpen) this.db.close();
  }

  #text(row: Record<string, unknown>): string {
    const key = String(row.key);
    const text = String(row.value);
    if (row.checksum !== checksumOf(key, text)) throw corrupt(this.path, `wrong checksum of ${key}`);
    return text;
  }
}

function checksumOf(key: string, text: string): number {
  return crc32(`${key}\0${text}`);
}

/** Sets mode 0600 before the file has any content. SQLite gives the -wal and -shm files the database's mode. */
function makePrivate(path: string): void {
  const file = openSync(path, constants.O_RDWR | constants.O_CREAT, 0o600);
  try {
    fchmodSync(file, 0o600);
  } finally {
    closeSync(file);
  }
  for (const suffix of companionSuffixes) {
    if (existsSync(path + suffix)) chmodSync(path + suffix, 0o600);
  }
  syncParent(path);
}

function checkPages(path: string, db: DatabaseSync): void {
  const rows = db.prepare("PRAGMA quick_check(5)").all();
  const verdict = rows.map((row) => String(Object.values(row)[0])).join("; ");
  if (verdict !== "ok") throw corrupt(path, verdict.slice(0, 300));
}

function schemaVersion(path: string, db: DatabaseSync): number {
  const found = db.prepare("SELECT max(version) AS version FROM schema").get()?.version ?? 0;
  if (typeof found !== "number") throw corrupt(path, "no schema version");
  return found;
}

function migrate(path: string, db: DatabaseSync): void {
  db.exec("CREATE TABLE IF NOT EXISTS schema (version INTEGER NOT NULL)");
  checkFormat(path, db);
  if (schemaVersion(path, db) >= firstSchemaVersion) return;
  db.exec(
    "CREATE TABLE kv (key TEXT PRIMARY KEY, value TEXT NOT NULL, checksum INTEGER NOT NULL) STRICT, WITHOUT ROWID",
  );
  db.prepare("INSERT INTO schema (version) VALUES (?)").run(firstSchemaVersion);
}

export function syncParent(path: string): void {
  const directory = openSync(dirname(path), constants.O_RDONLY | constants.O_DIRECTORY);
  try {
    fsyncSync(directory);
  } finally {
    closeSync(directory);
  }
}
