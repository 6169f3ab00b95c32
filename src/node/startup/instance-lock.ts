import { truncateSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { storeError } from "#state/store/store-errors.ts";

/**
 * Ensures that only one daemon uses a state directory. It uses SQLite's exclusive file lock, which the kernel
 * releases however the process ends, so the lock is never stale.
 */
export class InstanceLock {
  readonly #database: DatabaseSync;

  private constructor(database: DatabaseSync) {
    this.#database = database;
  }

  /** Throws DAEMON_RUNNING if another daemon holds the lock. Also throws DISK_FULL and PERMISSION_DENIED. */
  static take(stateDir: string): InstanceLock {
    const path = join(stateDir, "daemon.lock");
    try {
      return InstanceLock.#take(stateDir, path);
    } catch (error) {
      if (!isMicrocephError(error, "STATE_CORRUPT")) throw error;
      // The file holds no data. It is emptied instead of replaced, so that all daemons still lock the same file.
      truncateSync(path);
      return InstanceLock.#take(stateDir, path);
    }
  }

  static #take(stateDir: string, path: string): InstanceLock {
    let database: DatabaseSync | undefined;
    try {
      database = new DatabaseSync(path);
      database.exec("PRAGMA busy_timeout = 0; PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE;");
      return new InstanceLock(database);
    } catch (error) {
      database?.close();
      throw lockError(error, stateDir, path);
    }
  }

  release(): void {
    this.#database.close();
  }
}

/** Primary result codes of SQLite (https://www.sqlite.org/rescode.html). */
const sqliteBusy = 5;
const sqliteReadOnly = 8;
const sqliteCannotOpen = 14;

function lockError(error: unknown, stateDir: string, path: string): unknown {
  const code = Number((error as { errcode?: unknown }).errcode) & 0xff;
  if (code === sqliteBusy) {
    const text = `another microcephd is already running with the state directory ${stateDir}`;
    return new MicrocephError("DAEMON_RUNNING", text, { data: { stateDir }, cause: error });
  }
  if (code === sqliteReadOnly || code === sqliteCannotOpen) {
    const text = `${path} cannot be opened for writing`;
    return new MicrocephError("PERMISSION_DENIED", text, { data: { path }, cause: error });
  }
  return storeError(error, path);
}
