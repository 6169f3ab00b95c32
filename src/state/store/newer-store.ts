import { existsSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { pathToFileURL } from "node:url";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { runningBuild } from "#version/build.ts";
import { newestFormat } from "#version/formats.ts";

/** The key of the build that last opened the store. Every later format must keep this row, for earlier versions to read. */
export const writerKey = "last-build";

/** Throws STATE_TOO_NEW if this version does not support the format of the open database. */
export function checkFormat(path: string, db: DatabaseSync): void {
  const found = formatMark(db);
  if (found === null || found <= newestFormat) return;
  const build = writerOf(db);
  const writer = build === null ? "a newer version" : `build ${build}`;
  const self = runningBuild === null ? "this version" : `this build, ${runningBuild},`;
  throw new MicrocephError(
    "STATE_TOO_NEW",
    `${path} was written in format ${found} by ${writer} of MicroCeph Mesh, but ${self} reads only formats up to ${newestFormat}. Nothing was changed. Ceph's daemons keep running, but do not start after a reboot`,
    {
      data: { path, found, known: newestFormat, build },
      hint: `Install ${writer} again, or a later one. For the Debian package, run \`apt-get install ./microceph-mesh_${build ?? "VERSION"}_*.deb\` in the directory with that file. For the snap, run \`snap refresh microceph\`, or \`snap install --dangerous FILE\` with the newer file.`,
    },
  );
}

/** The format with which the database is marked. A database that has never been marked has the number 1. */
export function formatMark(db: DatabaseSync): number | null {
  const found = db.prepare("SELECT max(version) AS version FROM schema").get()?.version;
  return typeof found === "number" ? found : null;
}

/** Throws STATE_TOO_NEW if the database at `path` has a newer format. It changes no file. */
export function checkStoredFormat(path: string): void {
  checkReadOnly(path, (db) => checkFormat(path, db));
}

/**
 * Runs a check on a read-only connection, because an ordinary connection would move the write-ahead log into the
 * database. Only the check's own MicrocephError is passed on. `LocalStore.open` handles a missing or damaged file.
 */
export function checkReadOnly(path: string, check: (db: DatabaseSync) => void): void {
  const url = pathToFileURL(path);
  // With `readonly_shm`, SQLite reads the log that a killed daemon has left, and indexes the log in memory.
  url.search = existsSync(`${path}-wal`) ? "mode=ro&readonly_shm=1" : "immutable=1";
  try {
    using db = new DatabaseSync(url, { readOnly: true });
    check(db);
  } catch (error) {
    if (isMicrocephError(error)) throw error;
  }
}

/** Reads a value without verifying its checksum. */
export function storedValue(db: DatabaseSync, key: string): Json | undefined {
  const row = db.prepare("SELECT value FROM kv WHERE key = ?").get(key);
  return row && JSON.parse(String(row.value));
}

function writerOf(db: DatabaseSync): string | null {
  try {
    const build = storedValue(db, writerKey);
    return typeof build === "string" ? build : null;
  } catch {
    return null;
  }
}
